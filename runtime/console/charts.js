// SPDX-License-Identifier: BSD-3-Clause
// The charts, drawn by uPlot, over the same time as the time lines below them.
import {Component, html} from "./preact-htm.js";
import {clock, number} from "./format.js";

/** Room left of and right of what is drawn; the time lines keep the same (console.css). */
const axisWidth = 92;
const right = 10;
const dark = matchMedia("(prefers-color-scheme: dark)");

const style = name => getComputedStyle(document.documentElement).getPropertyValue(name).trim();
/** The colour of the member at this place: a CSS variable. */
export const colourOf = place => `--n${place % 9}`;

/** One row of times, then one per series; a hole where the node was silent, so that no line crosses it. */
function columns(samples, series) {
  const rows = [];
  for (const s of samples) {
    if (rows.length && s.t - rows.at(-1).t > 3000) rows.push({t: rows.at(-1).t + 1000, hole: true});
    rows.push(s);
  }
  return [rows.map(r => r.t / 1000), ...series.map(one => rows.map(r => (r.hole ? null : (one.of(r) ?? null))))];
}

/** The indices of values without a neighbour, which a line would not show. */
const isolated = ({data}, series) =>
  data[series].flatMap((value, at, all) => (value !== null && (all[at - 1] ?? all[at + 1] ?? null) === null ? [at] : []));

/** Each series on top of those behind it, so that the first one is the sum. */
function stacked([times, ...values]) {
  for (let i = values.length - 2; i >= 0; --i)
    values[i] = values[i].map((v, at) => (values[i + 1][at] === null ? v : (v ?? 0) + values[i + 1][at]));
  // A band is filled only where the series below it has values, which a node lacks before it joins.
  return [times, ...values.map(one => one.map((v, at) => v ?? (values[0][at] === null ? null : 0)))];
}

/**
 * \param series [{name, colour, of: sample => value}]
 * \param stack puts them on top of one another
 * \param bare leaves out the times below
 */
export class Chart extends Component {
  componentDidMount() {
    this.redraw = () => (this.forget(), this.show());
    this.resized = new ResizeObserver(() => this.plot?.setSize(this.size()));
    this.resized.observe(this.host);
    dark.addEventListener("change", this.redraw);
    this.show();
  }
  componentDidUpdate() {
    this.show();
  }
  componentWillUnmount() {
    this.resized.disconnect();
    dark.removeEventListener("change", this.redraw);
    this.forget();
  }
  forget() {
    this.plot?.destroy();
    this.plot = null;
  }
  size() {
    return {width: Math.max(160, this.host.clientWidth), height: this.props.height};
  }
  show() {
    const {series, samples, stack, time} = this.props;
    const names = series.map(s => s.name).join();
    if (this.names !== names) this.forget();
    this.names = names;
    const data = columns(samples, series);
    this.plot ??= new uPlot(this.options(), null, this.host);
    this.plot.batch(() => {
      this.plot.setData(stack ? stacked(data) : data, false);
      this.plot.setScale("x", {min: time.from / 1000, max: time.to / 1000});
    });
  }
  options() {
    const {series, stack, bare} = this.props;
    const line = {stroke: style("--line"), width: 1};
    const axis = {stroke: style("--dim"), font: "11px system-ui, sans-serif", grid: line, ticks: {show: false}, gap: 6};
    const times = (plot, values, at, space, step) =>
      values.map(v => clock(v * 1000, v * 1000).slice(0, step < 60 ? 8 : 5));
    return {
      ...this.size(),
      padding: [8, right, 0, 0],
      legend: {show: false},
      cursor: {sync: {key: "time"}, y: false, drag: {x: false, y: false}, points: {show: !stack}},
      scales: {
        x: {time: true},
        y: {range: (plot, low, high) => [0, Math.max(high ?? 0, 1) * 1.08]},
      },
      axes: [
        {...axis, size: bare ? 4 : 22, values: bare ? () => [] : times},
        {...axis, size: axisWidth, space: 28, values: (plot, values) => values.map(v => number(v, v % 1 ? 1 : 0))},
      ],
      series: [
        {},
        ...series.map(s => ({
          stroke: style(s.colour),
          width: 1.5,
          fill: stack ? style(s.colour) + "59" : undefined,
          points: {show: false, size: 4, fill: style(s.colour), filter: isolated},
        })),
      ],
      bands: stack ? series.slice(1).map((s, i) => ({series: [i + 1, i + 2]})) : [],
      hooks: {
        setCursor: [plot => this.pointAt(plot.cursor.left >= 0 ? plot.posToVal(plot.cursor.left, "x") * 1000 : null)],
      },
    };
  }
  pointAt(at) {
    // Drawing sets the cursor again: only another time may draw.
    if (at !== (this.state.at ?? null)) this.setState({at});
  }
  render({title, series, samples, format}, {at}) {
    const seen = at
      ? samples.reduce((best, s) => (Math.abs(s.t - at) < Math.abs(best.t - at) ? s : best), samples[0])
      : samples.at(-1);
    const one = ({name, colour, of}) =>
      html`<span key=${name}>
        <i class="dot" style=${{background: `var(${colour})`}}></i>
        ${name + " "}<output>${seen ? format(of(seen)) : "–"}</output>
      </span>`;
    return html`<figure class="chart" aria-label=${title}>
      <figcaption>
        <b>${title}</b>
        ${series.map(one)}
        <time class="dim">${at && seen ? clock(seen.t) : "now"}</time>
      </figcaption>
      <div ref=${host => (this.host = host)}></div>
    </figure>`;
  }
}
