//! Wrappers for the interfaces of semantics 4, which a component imports only if it calls them.

pub(crate) mod tables {
    use crate::{Result, bindings::optional::althing::contract::tables as wit};

    pub(crate) fn get(table: &str, key: &str) -> Result<Option<String>> {
        Ok(wit::get(table, key)?)
    }

    pub(crate) fn insert(table: &str, row: &str) -> Result<String> {
        Ok(wit::insert(table, row)?)
    }

    pub(crate) fn put(table: &str, row: &str) -> Result<String> {
        Ok(wit::put(table, row)?)
    }

    pub(crate) fn update(table: &str, key: &str, changes: &str) -> Result<String> {
        Ok(wit::update(table, key, changes)?)
    }

    pub(crate) fn delete(table: &str, key: &str) -> Result<bool> {
        Ok(wit::delete(table, key)?)
    }

    pub(crate) fn page(table: &str, range: &str) -> Result<String> {
        Ok(wit::page(table, range)?)
    }
}

pub(crate) mod later {
    use crate::{Result, bindings::optional::althing::contract::later as wit};

    pub(crate) fn call(name: &str, at_us: u64, method: &str, args: &str) -> Result<()> {
        Ok(wit::call(name, at_us, method, args)?)
    }

    pub(crate) fn job(name: &str, job: &str, method: &str, args: &str) -> Result<()> {
        Ok(wit::job(name, job, method, args)?)
    }

    pub(crate) fn cancel(name: &str) -> Result<bool> {
        Ok(wit::cancel(name)?)
    }
}

pub(crate) mod people {
    use crate::{bindings::optional::althing::contract::people as wit, people::Person};

    pub(crate) use wit::has_role;

    pub(crate) fn caller() -> Option<Person> {
        wit::caller().map(|wit::Person { id, name }| Person { id, name })
    }
}

pub(crate) mod steps {
    use crate::{Result, bindings::optional::althing::contract::steps as wit};

    pub(crate) use wit::cursor;

    pub(crate) fn continue_at(cursor: &str) -> Result<()> {
        Ok(wit::continue_at(cursor)?)
    }
}
