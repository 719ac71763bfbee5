// @ts-check
// Translates DQL into the query DSL. Values stay strings: the cluster reads them by the field's type, so long numbers keep their digits.

import { parseDql, QueryError } from "./dql-syntax.js";

/** @import { Clause, Literal } from "./dql-syntax.js" */
/** @typedef {{name: string, type: string}} Field */
/** @typedef {{fields: Field[], timeZone: string, prefix: string, warnings: QueryError[]}} Scope `prefix` is the nested path with a dot */

const METADATA_FIELDS = ["_id", "_index", "_routing", "_ignored", "_seq_no"];
const NUMBER_TYPES = /^(byte|short|integer|(unsigned_)?long|double|(half_|scaled_)?float)$/;

/** @param {Literal} literal */
const hasWildcard = ({ parts }) => parts.length > 1;
/** @param {Literal} literal */
const isAnything = (literal) => hasWildcard(literal) && literal.parts.every((part) => !part);
/** @param {object[]} should */
const anyOf = (should) => (should.length > 1 ? { bool: { should, minimum_should_match: 1 } } : (should[0] ?? { match_none: {} }));

/**
 * Returns the query, and warnings of probable mistakes.
 *
 * @param {string} source
 * @param {Field[]} fields
 * @param {string} timeZone of dates that name none
 * @throws {QueryError}
 */
export function translateDql(source, fields, timeZone) {
  /** @type {QueryError[]} */
  const warnings = [];
  return { query: translate(parseDql(source), { fields, timeZone, prefix: "", warnings }), warnings };
}

/**
 * @param {Clause} clause
 * @param {Scope} scope
 * @returns {object}
 */
function translate(clause, scope) {
  switch (clause.kind) {
    case "or":
      return anyOf(clause.clauses.map((inner) => translate(inner, scope)));
    case "and":
    case "not":
      return { bool: { [clause.kind === "and" ? "must" : "must_not"]: clause.clauses.map((inner) => translate(inner, scope)) } };
    case "nested": {
      const path = scope.prefix + clause.field.text;
      if (!scope.fields.some(({ name, type }) => name === path && (type === "nested" || type === "conflict"))) {
        throw new QueryError(`${path} is not a nested field.`, clause.field);
      }
      return nested(path, translate(clause.inner, { ...scope, prefix: `${path}.` }));
    }
    case "range":
      return onFields(clause.field, scope, (field) => range(field, [clause.bound], clause.value, scope));
    case "match": {
      const { field, value } = clause;
      if (!field) warnOfEqualsSign(value, scope);
      warnOfExcludedWord(value, field ? /\s[-!]\p{L}/u : /(^|\s)[-!]\p{L}/u, scope);
      if (!field || isAnything(field))
        return isAnything(value) ? { match_all: {} } : lenientMatch(value, scope.prefix && `${scope.prefix}*`);
      if (isAnything(value))
        return onFields(field, scope, ({ name, type }) =>
          type === "nested" ? nested(name, { match_all: {} }) : { exists: { field: name } },
        );
      return onFields(field, scope, (found) => (hasWildcard(field) ? lenientMatch(value, found.name) : match(found, value, scope)));
    }
  }
}

/**
 * DQL reads `status != 503` as words, and so finds the opposite of what was meant.
 *
 * @param {Literal} value
 * @param {Scope} scope
 */
function warnOfEqualsSign(value, { fields, prefix, warnings }) {
  const [, name, negation] = /^([^\s!=]+)\s*(!?)=/.exec(value.text) ?? [];
  if (!name || value.isQuoted || !fields.some((field) => field.name === prefix + name)) return;
  warnings.push(new QueryError(`This searches all fields for these words. To compare, write ${negation && "not "}${name}:VALUE.`, value));
}

/**
 * In Lucene's syntax, `-word` and `!word` exclude a word. DQL searches for it.
 *
 * @param {Literal} value
 * @param {RegExp} exclusion
 * @param {Scope} scope
 */
function warnOfExcludedWord(value, exclusion, { warnings }) {
  if (value.isQuoted || !exclusion.test(value.text)) return;
  warnings.push(new QueryError('A "-" or "!" does not exclude a word here. Write "not WORD", or choose Lucene.', value));
}

/**
 * @param {string} path
 * @param {object} query
 */
const nested = (path, query) => ({ nested: { path, query, score_mode: "none", ignore_unmapped: true } });

/**
 * Returns a query that matches in any of the fields that `literal` names.
 *
 * @param {Literal} literal
 * @param {Scope} scope
 * @param {(field: Field) => object} queryFor
 */
function onFields(literal, { fields, prefix, warnings }, queryFor) {
  const whole = prefix + literal.text;
  /** @param {Field} field */
  const isNamed = ({ name, type }) =>
    hasWildcard(literal) ? type !== "nested" && name.startsWith(prefix) && fits(name.slice(prefix.length), literal.parts) : name === whole;
  const found = fields.filter(isNamed);
  if (found.length === 0) {
    // Objects and the keys of a flat object are not listed as fields.
    const exists = fields.some(
      ({ name, type }) => name.startsWith(`${whole}.`) || (type === "flat_object" && whole.startsWith(`${name}.`)),
    );
    if (!exists && !METADATA_FIELDS.includes(whole)) warnings.push(new QueryError(`There is no field "${whole}".`, literal));
    if (!hasWildcard(literal)) found.push({ name: whole, type: "" });
  }
  const queries = found.map((field) => {
    const outer = fields.findLast(({ name, type }) => type === "nested" && name.startsWith(prefix) && field.name.startsWith(`${name}.`));
    return outer ? nested(outer.name, queryFor(field)) : queryFor(field);
  });
  return anyOf(queries);
}

/**
 * Whether a name matches a pattern. A regular expression could take exponential time on a query from a link.
 *
 * @param {string} name
 * @param {string[]} parts at least two
 */
function fits(name, parts) {
  let position = parts[0].length;
  for (const part of parts.slice(1, -1)) {
    const found = name.indexOf(part, position);
    if (found < 0) return false;
    position = found + part.length;
  }
  return name.startsWith(parts[0]) && name.slice(position).endsWith(parts[parts.length - 1]);
}

/**
 * @param {Field} field
 * @param {Literal} value
 */
function checkNumber({ name, type }, value) {
  if (NUMBER_TYPES.test(type) && !/^[+-]?(\d+(\.\d*)?|\.\d+)(e[+-]?\d+)?$/i.test(value.text))
    throw new QueryError(`${name} needs a number.`, value);
}

/**
 * @param {Field} field
 * @param {string[]} bounds
 * @param {Literal} value
 * @param {Scope} scope
 */
function range(field, bounds, value, { timeZone }) {
  checkNumber(field, value);
  const limits = Object.fromEntries(bounds.map((bound) => [bound, value.text]));
  return { range: { [field.name]: field.type.startsWith("date") ? { ...limits, time_zone: timeZone } : limits } };
}

/**
 * @param {Field} field
 * @param {Literal} value
 * @param {Scope} scope
 */
function match(field, value, scope) {
  const { name, type } = field;
  checkNumber(field, value);
  if (hasWildcard(value)) {
    if (!/keyword|wildcard/.test(type)) return { query_string: { ...wildcardOptions(value), fields: [name] } };
    return { wildcard: { [name]: value.parts.map((part) => part.replace(/[\\*?]/g, "\\$&")).join("*") } };
  }
  if (type.startsWith("date")) return range(field, ["gte", "lte"], value, scope);
  return { [value.isQuoted ? "match_phrase" : "match"]: { [name]: value.text } };
}

/**
 * Skips the fields whose type does not suit the value.
 *
 * @param {Literal} value
 * @param {string} name empty for the default fields
 */
function lenientMatch(value, name) {
  const options = name ? { fields: [name], lenient: true } : { lenient: true };
  if (hasWildcard(value)) return { query_string: { ...wildcardOptions(value), ...options } };
  return { multi_match: { query: value.text, type: value.isQuoted ? "phrase" : "best_fields", ...options } };
}

/** @param {Literal} value */
function wildcardOptions({ parts }) {
  const escaped = parts.map((part) => part.replace(/[-+=&|><!(){}[\]^"~*?:\\/]|\b(AND|OR|NOT)\b/g, "\\$&"));
  return { query: escaped.join("*"), analyze_wildcard: true };
}
