//! The tables that are made from a system's files, on small systems in folders.

mod accounts;
mod code;
mod files;
mod logins;
mod packages;
mod provenance;
mod startup;
mod system;
mod timeline;
mod timeline_facts;
mod timeline_record;
