/** The person who calls, or null if a program does. Store the id: the name may change. */
export function caller(): { id: string; name: string } | null;

/** Whether the caller is a member of `role`. A program is in no role. */
export function hasRole(role: string): boolean;
