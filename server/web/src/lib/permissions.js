// @ts-check
// Explains a refusal for lack of a permission.

/**
 * Returns nothing for other errors. A block on an index has the status 403 too, and only OpenSearch's text names the permission.
 *
 * @param {{status?: number, message?: string}} error
 */
export function explainRefusal({ status, message = "" }) {
  if (status !== 403) return undefined;
  const [, actions, detail = ""] = /^no permissions for \[(.+?)\](?:$| and |(: .*))/s.exec(message) ?? [];
  if (actions) return `You lack the permission ${actions}${detail}. Ask an administrator for a role that has it.`;
  if (message.startsWith("No permission to access REST API")) {
    return "You lack the permission for this part of the security API. Ask an administrator for a role that has it, such as security_rest_api_access.";
  }
  const [, what] = /^(.+) needs all permissions and /.exec(message) ?? [];
  return what && `You lack the permission: ${what} needs a full administrator, with all permissions and restapi:admin/config/update.`;
}
