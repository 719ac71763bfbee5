export function GroupPromoteDialog() {
  return null;
}
