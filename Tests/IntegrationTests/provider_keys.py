"""RSA keys and certificates for the providers' stand-ins."""

import base64
from datetime import datetime, timedelta, timezone

from cryptography import x509
from cryptography.exceptions import InvalidSignature
from cryptography.hazmat.primitives import hashes
from cryptography.hazmat.primitives import serialization as formats
from cryptography.hazmat.primitives.asymmetric import padding, rsa


class Key:
    def __init__(self):
        self.key = rsa.generate_private_key(65537, 2048)
        self.pkcs8, self.pkcs1 = (
            self.key.private_bytes(formats.Encoding.PEM, form, formats.NoEncryption()).decode()
            for form in (formats.PrivateFormat.PKCS8, formats.PrivateFormat.TraditionalOpenSSL))
        self.public = self.key.public_key().public_bytes(
            formats.Encoding.PEM, formats.PublicFormat.SubjectPublicKeyInfo).decode()

    @property
    def name(self):
        return x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, f"stand-in {id(self)}")])

    def certificate(self, serial, issuer=None, is_authority=False):
        issuer, now, day = issuer or self, datetime.now(timezone.utc), timedelta(days=1)
        made = x509.CertificateBuilder(
            issuer.name, self.name, self.key.public_key(), int(serial, 16), now - day, now + day
        ).add_extension(x509.BasicConstraints(is_authority, None), critical=True)
        return made.sign(issuer.key, hashes.SHA256()).public_bytes(formats.Encoding.PEM).decode()

    def sign(self, text, charset="utf-8"):
        signature = self.key.sign(text.encode(charset), padding.PKCS1v15(), hashes.SHA256())
        return base64.b64encode(signature).decode()

    def decrypt(self, text):
        scheme = padding.OAEP(padding.MGF1(hashes.SHA1()), hashes.SHA1(), None)
        return self.key.decrypt(base64.b64decode(text), scheme).decode()

    def verifies(self, text, signature):
        try:
            self.key.public_key().verify(
                base64.b64decode(signature), text.encode(), padding.PKCS1v15(), hashes.SHA256())
        except InvalidSignature:
            return False
        return True


def bare(pem):
    """A key as Alipay's tools show it."""
    return "".join(pem.splitlines()[1:-1])
