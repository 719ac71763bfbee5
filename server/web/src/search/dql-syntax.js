// @ts-check
// Parses the query language of OpenSearch Dashboards (DQL). `not` binds tighter than `and`, and `and` tighter than `or`.
//
// A space is no operator: adjacent words are one value, as in `message: slow disk`.

/** @typedef {{start: number, end: number}} Place */
/** @typedef {Place & {text: string}} Token its text is empty at the end of the query */
/** @typedef {Place & {text: string, parts: string[], isQuoted: boolean}} Literal `parts` lie between its wildcards */
/**
 * @typedef {{kind: "and" | "or" | "not", clauses: Clause[]}
 *   | {kind: "nested", field: Literal, inner: Clause}
 *   | {kind: "range", field: Literal, bound: string, value: Literal}
 *   | {kind: "match", field?: Literal, value: Literal}} Clause
 */

const DEPTH_MAX = 50;
const TOKEN = /"(?:\\.|[^"\\])*"|[<>]=?|(?:\\.|[^\s\\():<>"{}])+|\S/gs;
const BOUNDS = new Map(Object.entries({ "<": "lt", "<=": "lte", ">": "gt", ">=": "gte" }));
const WHITESPACE = new Map(Object.entries({ t: "\t", r: "\r", n: "\n" }));

/** A mistake in a query, with its place. */
export class QueryError extends Error {
  /**
   * @param {string} message
   * @param {Place} place
   */
  constructor(message, { start, end }) {
    super(message);
    this.start = start;
    this.end = end;
  }
}

/** @param {Token} token */
const isWord = ({ text }) => /^[^():<>"{}]/.test(text);
/** @param {Token} token */
const isKeyword = ({ text }) => /^(and|or|not)$/i.test(text);

/** @param {string} source an unquoted value */
function splitAtWildcards(source) {
  const parts = [""];
  for (const [text, escaped] of source.matchAll(/\\(not\b|.)|./gs)) {
    if (text === "*") parts.push("");
    else parts[parts.length - 1] += WHITESPACE.get(escaped) ?? escaped ?? text;
  }
  return parts;
}

class Parser {
  position = 0;
  depth = 0;

  /** @param {string} source */
  constructor(source) {
    this.source = source;
    this.tokens = [...source.matchAll(TOKEN)].map(({ 0: text, index }) => ({ text, start: index, end: index + text.length }));
    for (const token of this.tokens) {
      if (token.text === '"') throw new QueryError("This quotation mark is not closed.", token);
      if (token.text === "\\") throw new QueryError("A character must follow the backslash.", token);
      if (token.text === "&&" || token.text === "||") throw new QueryError('Write "and" or "or", or choose the language Lucene.', token);
    }
    this.tokens.push({ text: "", start: source.length, end: source.length });
  }

  get next() {
    return this.tokens[this.position];
  }

  take() {
    return this.tokens[this.position++];
  }

  /** @param {string} text */
  accept(text) {
    return this.next.text.toLowerCase() === text ? this.take() : undefined;
  }

  /**
   * @param {Literal} [field] set within the parentheses of `field:(a or b)`
   * @returns {Clause}
   */
  expression(field) {
    return this.joined("or", () => this.joined("and", () => this.negation(field)));
  }

  /**
   * @param {"and" | "or"} kind
   * @param {() => Clause} operand
   * @returns {Clause}
   */
  joined(kind, operand) {
    const clauses = [operand()];
    while (this.accept(kind)) clauses.push(operand());
    return clauses.length > 1 ? { kind, clauses } : clauses[0];
  }

  /**
   * @param {Literal} [field]
   * @returns {Clause}
   */
  negation(field) {
    return !this.isAtFieldName() && this.accept("not") ? { kind: "not", clauses: [this.operand(field)] } : this.operand(field);
  }

  isAtFieldName() {
    return /^[:<>]/.test(this.tokens[this.position + 1]?.text ?? "");
  }

  /**
   * @param {Literal} [field]
   * @returns {Clause}
   */
  operand(field) {
    if (this.next.text === "(") return this.group(")", field);
    if (field) return { kind: "match", field, value: this.literal() };
    if (!this.next.text || (isKeyword(this.next) && !this.isAtFieldName())) throw new QueryError("A condition is missing.", this.next);
    const first = this.literal();
    const bound = BOUNDS.get(this.next.text);
    if (bound) {
      this.take();
      return { kind: "range", field: first, bound, value: this.literal() };
    }
    if (!this.accept(":")) return { kind: "match", value: first };
    if (BOUNDS.has(this.next.text)) throw new QueryError(`A comparison has no colon: ${first.text} ${this.next.text} 10.`, this.next);
    return this.next.text === "{" ? { kind: "nested", field: first, inner: this.group("}") } : this.operand(first);
  }

  /**
   * @param {string} closing
   * @param {Literal} [field]
   */
  group(closing, field) {
    const opening = this.take();
    if (++this.depth > DEPTH_MAX) throw new QueryError(`Brackets can be nested at most ${DEPTH_MAX} times.`, opening);
    const inner = this.expression(field);
    if (!this.next.text) throw new QueryError("This bracket is not closed.", opening);
    if (!this.accept(closing)) throw this.unexpected();
    this.depth--;
    return inner;
  }

  /** @returns {Literal} */
  literal() {
    const first = this.take();
    if (first.text.startsWith('"')) {
      const text = first.text.slice(1, -1).replace(/\\([\\"trn])/g, (_, letter) => WHITESPACE.get(letter) ?? letter);
      return { ...first, text, parts: [text], isQuoted: true };
    }
    if (!isWord(first)) throw new QueryError("A value is missing.", first);
    // A keyword alone is a value, as in `state:OR`.
    if (isKeyword(first) && isWord(this.next) && !isKeyword(this.next)) {
      throw new QueryError(`Expected a value. To search for the word ${first.text}, put the value in quotation marks.`, first);
    }
    const place = { start: first.start, end: first.end };
    while (isWord(this.next) && !isKeyword(this.next)) place.end = this.take().end;
    const source = this.source.slice(place.start, place.end);
    if (/^\[\S+ TO \S+\]$/.test(source)) throw new QueryError("Write a range with >= and <=, or choose the language Lucene.", place);
    const parts = splitAtWildcards(source);
    return { ...place, text: parts.join("*"), parts, isQuoted: false };
  }

  unexpected() {
    if (/^[)}]/.test(this.next.text)) return new QueryError("This bracket was not opened.", this.next);
    return new QueryError('Put "and" or "or" between conditions, or put the whole value in quotation marks.', this.next);
  }
}

/**
 * @param {string} source
 * @throws {QueryError}
 */
export function parseDql(source) {
  const parser = new Parser(source);
  const clause = parser.expression();
  if (parser.next.text) throw parser.unexpected();
  return clause;
}
