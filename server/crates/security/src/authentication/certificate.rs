//! Signing in with a client certificate, which the listener has verified: the domain type
//! `clientcert`.

use super::config::Section;
use super::dn;
use crate::authorization::pattern::Patterns;
use tandem_common::security::User;

/// How a subject becomes a user.
pub(super) struct CertificateUsers {
    /// The attribute that holds the user name; without one it is the whole subject.
    name: Option<String>,
    /// The attribute that holds the backend roles.
    roles: Option<String>,
    /// Subjects that are not treated as users, such as that of Dashboards, which forwards the
    /// credentials of others.
    skipped: Patterns,
}

impl CertificateUsers {
    pub(super) fn parse(config: Section<'_>) -> Result<Self, String> {
        let attribute = |key: &str| match config
            .text(key)
            .map(|text| text.strip_prefix("dn:").unwrap_or(text))
        {
            Some(text) if text.contains(':') => Err(format!(
                "[{key}] must be an attribute of the subject, such as cn"
            )),
            text => Ok(text.map(str::to_owned)),
        };
        Ok(Self {
            name: attribute("username_attribute")?,
            roles: attribute("roles_attribute")?,
            skipped: config.patterns("skip_users")?,
        })
    }

    pub(super) fn user(&self, subject: &str) -> Option<User> {
        if subject.is_empty() || self.skipped.matches(subject) {
            return None;
        }
        let name = self.name.as_ref().and_then(|kind| {
            dn::values(subject, kind)
                .into_iter()
                .find(|name| !name.is_empty())
        });
        let backend_roles = self
            .roles
            .iter()
            .flat_map(|kind| dn::values(subject, kind))
            .collect();
        Some(User {
            name: name.unwrap_or_else(|| subject.to_owned()),
            backend_roles,
            ..User::default()
        })
    }
}

#[cfg(test)]
mod tests {
    use super::*;
    use serde_json::json;

    #[test]
    fn a_skipped_subject_is_not_signed_in() {
        let users = CertificateUsers::parse(Section(
            &json!({"username_attribute": "cn", "skip_users": ["CN=dashboards,*"]}),
        ))
        .unwrap();
        let names = ["CN=ann,O=a", "CN=dashboards,O=a", "O=a"].map(|subject| {
            users
                .user(subject)
                .map(|user| user.name)
                .unwrap_or_default()
        });
        assert_eq!(names, ["ann", "", "O=a"]);
        assert!(
            CertificateUsers::parse(Section(&json!({"username_attribute": "san:EMAIL"}))).is_err()
        );
    }
}
