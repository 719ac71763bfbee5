// Converts between requests and curl commands for a POSIX shell. Nothing is expanded or run.

import { print } from "./language.js";
import { METHODS } from "./tokens.js";

const DATA = ["-d", "--data", "--data-binary", "--data-raw", "--data-ascii", "--json"];
/** The other options that have a value. Hosts, headers and credentials are dropped: the console has its own. */
const WITH_VALUE = `-X --request --url -H --header -u --user -o --output -m --max-time -A --user-agent -b --cookie -c --cookie-jar -e
  --referer -E --cert --key --cacert --capath -x --proxy -w --write-out --connect-timeout --retry --resolve --aws-sigv4
  --oauth2-bearer`.split(/\s+/);
/** Options that make a request which the console cannot write. */
const UNSUPPORTED = ["-T", "--upload-file", "-F", "--form", "-G", "--get", "--data-urlencode", "-K", "--config"];

const WORD_PART = /'([^']*)'|\$'((?:[^'\\]|\\.)*)'|"((?:[^"\\]|\\.)*)"|\\(.)|([^\s'"\\|;&<>])/sy;
const ESCAPES = { n: "\n", r: "\r", t: "\t" };

function unescaped([, single, ansi, double, escaped, plain]) {
  const code = (_, hex, char) => (hex ? String.fromCharCode(Number.parseInt(hex.slice(1), 16)) : (ESCAPES[char] ?? char));
  return (
    single ??
    ansi?.replace(/\\(?:(u[0-9a-f]{4}|x[0-9a-f]{2})|(.))/gis, code) ??
    double?.replace(/\\(["\\$`\n])/g, (_, char) => char.replace("\n", "")) ??
    escaped ??
    plain
  );
}

/** Splits a script into commands, each a list of words. What follows a pipe or a redirection on its line is dropped. */
function commands(script) {
  const found = [[]];
  let isInWord = false;
  for (let at = 0; at < script.length; ) {
    const skipped = /\\\n|[|>].*/y;
    skipped.lastIndex = at;
    WORD_PART.lastIndex = at;
    const isComment = !isInWord && script[at] === "#";
    if (isComment) {
      at = `${script}\n`.indexOf("\n", at);
    } else if (skipped.test(script)) {
      at = skipped.lastIndex;
    } else if (/[\s;&]/.test(script[at])) {
      if (/[\n;&]/.test(script[at])) found.push([]);
      [at, isInWord] = [at + 1, false];
    } else {
      const part = WORD_PART.exec(script);
      if (!part) throw new Error("it has an unclosed quote or reads its input from elsewhere");
      const words = found.at(-1);
      words.push((isInWord ? words.pop() : "") + unescaped(part));
      [at, isInWord] = [WORD_PART.lastIndex, true];
    }
  }
  return found.filter((words) => words.length > 0);
}

/** Returns the options as `[name, value]`, with "--url" for an argument. Short options may be joined, as in `-sXPUT`. */
function options(words) {
  const found = [];
  const hasValue = (name) => DATA.includes(name) || WITH_VALUE.includes(name);
  for (const rest = [...words]; rest.length > 0; ) {
    const word = rest.shift();
    if (word.startsWith("--")) found.push([word, hasValue(word) ? (rest.shift() ?? "") : ""]);
    else if (!word.startsWith("-")) found.push(["--url", word]);
    else {
      const name = word.slice(0, 2);
      found.push([name, hasValue(name) ? word.slice(2) || (rest.shift() ?? "") : ""]);
      if (!hasValue(name) && word.length > 2) rest.unshift(`-${word.slice(2)}`);
    }
  }
  return found;
}

function request(words) {
  const [program, ...rest] = words[0] === "$" ? words.slice(1) : words;
  if (program !== "curl") throw new Error(`${program} is not curl`);
  const given = options(rest);
  const all = (...names) => given.filter(([name]) => names.includes(name));
  const [unsupported] = all(...UNSUPPORTED);
  if (unsupported) throw new Error(`${unsupported[0]} has no equivalent here`);
  const [urls, data] = [all("--url"), all(...DATA)];
  if (urls.length !== 1) throw new Error("it must have exactly one URL");
  if (data.some(([name, value]) => name !== "--data-raw" && value.startsWith("@"))) throw new Error("its body is in a file");
  const usual = all("-I", "--head").length > 0 ? "HEAD" : data.length > 0 ? "POST" : "GET";
  const method = all("-X", "--request").at(-1)?.[1].toUpperCase() ?? usual;
  if (!METHODS.includes(method)) throw new Error(`the method ${method} is not supported`);
  const target = urls[0][1].replace(/^(\w+:\/\/)?[^/?]*\/?/, "/").replace(/#.*/s, "");
  return { method, target, body: data.map(([, value]) => value).join("&") };
}

/** Whether a text begins with a curl command. */
export function isCurl(text) {
  return /^\s*(#.*\n\s*)*(\$ )?curl\s/.test(text);
}

/**
 * Converts one or more curl commands to the console's language.
 *
 * @throws {Error} that says why not
 */
export function fromCurl(script) {
  return commands(script.replaceAll("\r\n", "\n"))
    .map((words) => print(request(words)))
    .join("\n\n");
}

const quote = (text) => `'${text.replaceAll("'", "'\\''")}'`;

/** Returns the command for an HTTP request. With a `user`, curl asks for the password. */
export function toCurl({ method, target, body, contentType }, origin, user) {
  const words = ["curl", method === "HEAD" ? "-I" : `-X ${method}`, quote(origin + target)];
  if (user) words.push("-u", quote(user));
  if (body != null && method !== "HEAD") words.push("-H", quote(`Content-Type: ${contentType}`), "--data-binary", quote(body));
  return words.join(" ");
}
