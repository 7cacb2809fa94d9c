// SPDX-License-Identifier: BSD-3-Clause

// Package testserver replaces the package with which Kubernetes' storage tests start an embedded etcd.
// It requests a new cluster from storage_suite.py instead.
package testserver

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"testing"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/kubernetes"
	"go.etcd.io/etcd/server/v3/embed"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	storagetesting "k8s.io/apiserver/pkg/storage/testing"
)

// NewTestConfig returns an empty configuration. RunEtcd reads only its progress interval.
func NewTestConfig(testing.TB) *embed.Config {
	return &embed.Config{}
}

// RunEtcd returns a client of an empty cluster, which runs until the test ends.
func RunEtcd(t testing.TB, config *embed.Config) *kubernetes.Client {
	t.Helper()
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	if config == nil {
		config = NewTestConfig(t)
	}

	// The cluster lives for as long as this connection is open.
	control, err := net.Dial("unix", os.Getenv("QUORATE_CLUSTER_SOCKET"))
	check(err)
	t.Cleanup(func() { control.Close() })
	_, err = fmt.Fprintln(control, config.ExperimentalWatchProgressNotifyInterval.Milliseconds())
	check(err)
	var cluster struct {
		Endpoints []string
		TLS       transport.TLSInfo
	}
	check(json.NewDecoder(control).Decode(&cluster))

	tls, err := cluster.TLS.ClientConfig()
	check(err)
	client, err := kubernetes.New(clientv3.Config{
		Endpoints:   cluster.Endpoints,
		TLS:         tls,
		DialTimeout: time.Minute,
		DialOptions: []grpc.DialOption{grpc.WithBlock()},
		Logger:      zap.NewNop(),
	})
	check(err)
	t.Cleanup(func() { client.Close() })
	// Some tests count the requests that reach the store.
	client.KV = storagetesting.NewKVRecorder(client.KV)
	client.Kubernetes = storagetesting.NewKubernetesRecorder(client.Kubernetes)
	return client
}
