// The types of arguments, messages and states that authors get.

export {
  any,
  bool,
  choice,
  either,
  i8,
  i16,
  i32,
  i64,
  integer,
  list,
  map,
  nullable,
  number,
  object,
  text,
  u8,
  u16,
  u32,
  u64,
} from "./types.js";
