//! Signatures with ECDSA on the curve P-256 (RFC 6605).

use ring::rand::SystemRandom;
use ring::signature::{EcdsaKeyPair, Signature, ECDSA_P256_SHA256_FIXED_SIGNING as P256};

/// A private key.
pub struct EcdsaKey(EcdsaKeyPair);

impl EcdsaKey {
    /// Return the key with the *private* number and the uncompressed *public* point; None unless
    /// they belong together.
    pub fn new(private: &[u8], public: &[u8]) -> Option<EcdsaKey> {
        let chance = SystemRandom::new();
        let pair = EcdsaKeyPair::from_private_key_and_public_key(&P256, private, public, &chance);
        pair.ok().map(EcdsaKey)
    }

    /// Return the signature of *data*; None if the system has no random numbers.
    pub fn sign(&self, data: &[u8]) -> Option<Signature> {
        self.0.sign(&SystemRandom::new(), data).ok()
    }
}
