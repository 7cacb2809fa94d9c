#!/usr/bin/env python3
# SPDX-License-Identifier: BSD-3-Clause
"""The checkout sample's mailer. It connects to QUORATE_ENDPOINTS; start as many copies as you like.

It imports the client in samples/python: install that, or add the folder to PYTHONPATH.
"""
import quorate


def mail(task: quorate.Event) -> None:
    # A task can come twice, so a mail service would get task.id as an idempotency key.
    print(f"mail {task.id} to {task.body['customer']}: {task.body['order']} is paid", flush=True)


with quorate.Cluster() as cluster:
    cluster.workflow("checkout").serve("SendMail", "mailer", mail)
