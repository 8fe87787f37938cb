"""Configurations of ssh and lines of known_hosts, for each keyword and form of OpenSSH's manual.

Texts can contain these fields:

    {keys}, {home}, {short}   folders; {short} is short enough for a socket
    {unique}                  a name that no other case has
    {port}, {bastion}         the ports of the host and of a bastion; {closed} has no server
    {name}, {hashed}          the host as known_hosts names it
    {key}, {ca}               the host's key and its CA, or after a change of the key, other ones
    {offered}, {other}        the key that the host offers, and one that it never does
"""

from dataclasses import dataclass
from itertools import product

PINNED = "{name} {key}"


@dataclass(frozen=True)
class Case:
    """A user's files for the host `db`.

    + known: ~/.ssh/known_hosts
    + file: the file {home}/file
    + works: whether ssh logs in while the key is unchanged; None if that is left to ssh
    """

    config: str = ""
    known: str = PINNED
    file: str = ""
    works: bool | None = True


def _refused(config: str, known: str = PINNED, file: str = "") -> Case:
    return Case(config, known, file, works=False)


STRICT = "StrictHostKeyChecking yes"
ACCEPTING = ("accept-new", "no")
RIGHT_PORT = "Port {port}\nHost db\nPort {closed}"
AS_BASTION = (
    "\nHost bastion\nHostName 127.0.0.1\nPort {bastion}\nUserKnownHostsFile /dev/null"
    "\nStrictHostKeyChecking accept-new\nIdentityFile {keys}/right"
)
# The host accepts the user `{user}`, but no login from this address.
DENIED_ADDRESS = "127.0.0.2"

CONFIGURATIONS = [
    Case(),
    # Which lines apply
    Case(f"Host d? !other\n{RIGHT_PORT}"),
    _refused(f"Host * !db\n{RIGHT_PORT}"),
    Case(f'Match originalhost db exec "true"\n{RIGHT_PORT}'),
    _refused(f'Match exec "false"\n{RIGHT_PORT}'),
    Case(f"Match user {{user}} localuser {{user}}\n{RIGHT_PORT}"),
    _refused("Match final host 127.0.0.1\nPubkeyAuthentication no"),
    _refused("CanonicalizeHostname yes\nMatch canonical\nPubkeyAuthentication no"),
    Case('Include "{home}/fil*"\nPort {closed}', file="Port {port}"),
    Case("Host other\nInclude {home}/file\nHost db\nInclude {home}/file", file="Port {port}"),
    Case("IgnoreUnknown UseKeychain\nUseKeychain yes"),
    _refused("UseKeychain yes"),
    _refused("Tag refused\nMatch tagged refused\nPubkeyAuthentication no"),
    _refused("RefuseConnection never"),
    # The way to the host
    Case("Hostname=127.0.0.1 # a comment"),
    _refused("Port {closed}"),
    _refused("User pgha-unknown"),
    _refused("AddressFamily inet6"),
    _refused(f"BindAddress {DENIED_ADDRESS}"),
    _refused("BindInterface pgha-unknown"),
    Case("ConnectTimeout 1m\nConnectionAttempts 2"),
    Case("ServerAliveInterval 1m\nServerAliveCountMax 2\nTCPKeepAlive no\nIPQoS none"),
    Case("Host db\nProxyJump bastion" + AS_BASTION),
    Case("Host db\nProxyJump ssh://bastion,bastion" + AS_BASTION),
    _refused("Host db\nProxyJump 127.0.0.1:{closed}"),
    Case("Host db\nProxyCommand ssh -W '[%h]:%p' bastion 2>/dev/null" + AS_BASTION),
    Case("ProxyCommand none\nProxyJump 127.0.0.1:{closed}"),
    Case(
        "ProxyUseFdpass yes\nProxyCommand {python} {home}/file",
        file="from socket import *\nhost = create_connection(('127.0.0.1', {port}))\n"
        "send_fds(socket(fileno=1), [b'0'], [host.fileno()])",
    ),
    Case("ControlMaster auto\nControlPath {short}/{unique}\nControlPersist 1"),
    # Algorithms
    Case("Ciphers chacha20-poly1305@openssh.com\nCompression yes\nRekeyLimit 1K"),
    _refused("Ciphers aes128-cbc"),
    _refused("Ciphers aes128-ctr\nMACs hmac-md5"),
    Case("KexAlgorithms ecdh-sha2-nistp256"),
    _refused("KexAlgorithms diffie-hellman-group14-sha1"),
    _refused("HostKeyAlgorithms rsa-sha2-512"),
    _refused("HostKeyAlgorithms ecdsa-sha2-nistp256"),
    _refused(f"CASignatureAlgorithms rsa-sha2-512\n{STRICT}", "@cert-authority * {ca}"),
    _refused("PubkeyAcceptedAlgorithms rsa-sha2-512"),
    # The user's key
    Case("IdentityFile {keys}/other1\nIdentityFile {keys}/rsa"),
    _refused("IdentityFile {keys}/rsa\nRequiredRSASize 3072"),
    _refused("IdentityFile {keys}/unsigned"),
    Case("IdentityFile {keys}/unsigned\nCertificateFile {keys}/signed-cert.pub"),
    Case('IdentityFile none\nIdentityAgent "{short}/an agent"'),
    Case('IdentityFile {keys}/right.pub\nIdentitiesOnly yes\nIdentityAgent "{short}/an agent"'),
    _refused('IdentityFile {keys}/other1\nIdentitiesOnly yes\nIdentityAgent "{short}/an agent"'),
    Case('AddKeysToAgent yes\nForwardAgent yes\nIdentityAgent "{short}/an agent"'),
    _refused("IdentityFile {keys}/locked\nBatchMode yes"),
    _refused("PubkeyAuthentication no"),
    _refused("PreferredAuthentications password\nNumberOfPasswordPrompts 1"),
    Case("PasswordAuthentication no\nKbdInteractiveAuthentication no"),
    # The host's key
    *(
        Case(f"StrictHostKeyChecking {value}", known, works=bool(known) or value in ACCEPTING)
        for value, known in product(("yes", "ask", *ACCEPTING), (PINNED, ""))
    ),
    _refused("", ""),
    Case("HashKnownHosts yes\nStrictHostKeyChecking accept-new", ""),
    Case("HostKeyAlias shop", "shop {key}"),
    Case("HostKeyAlias shop\nCheckHostIP yes\nStrictHostKeyChecking accept-new", ""),
    Case("GlobalKnownHostsFile {home}/file", "", PINNED),
    Case("UserKnownHostsFile {home}/.ssh/known_hosts {home}/file", "", PINNED),
    Case("UserKnownHostsFile {home}/.ssh/known_%r {home}/file", "", PINNED),
    Case("UserKnownHostsFile none\nGlobalKnownHostsFile {home}/file", "", PINNED),
    Case("KnownHostsCommand /bin/cat {home}/file", "", PINNED),
    _refused("RevokedHostKeys {home}/file", file="{offered}"),
    Case("NoHostAuthenticationForLocalhost yes"),
    Case("UpdateHostKeys yes\nHostKeyAlgorithms ssh-ed25519,ecdsa-sha2-nistp256"),
    # The user's own sessions
    Case("RemoteCommand true\nRequestTTY force\nStdinNull yes\nForkAfterAuthentication yes"),
    Case("SessionType none"),
    Case("PermitLocalCommand yes\nLocalCommand echo welcome"),
    Case("LocalForward {short}/forwarded 127.0.0.1:{port}\nExitOnForwardFailure yes"),
    Case("LogLevel DEBUG3"),
]

# Keywords without a case, by the reason.
LEFT_OUT = {
    "It only changes what ssh prints or announces": """
        FingerprintHash LogVerbose SyslogFacility VersionAddendum VisualHostKey WarnWeakCrypto""",
    "It applies to a session, after the login": """
        ChannelTimeout EnableEscapeCommandline EscapeChar ObscureKeystrokeTiming SendEnv SetEnv""",
    "It applies to forwardings, and pgha requests none": """
        ClearAllForwardings DynamicForward ForwardX11 ForwardX11Timeout ForwardX11Trusted
        GatewayPorts PermitRemoteOpen RemoteForward StreamLocalBindMask StreamLocalBindUnlink
        Tunnel TunnelDevice XAuthLocation""",
    "It needs a name server, and pgha neither reads nor sets it": """
        CanonicalDomains CanonicalizeFallbackLocal CanonicalizeMaxDots CanonicalizePermittedCNAMEs
        VerifyHostKeyDNS""",
    "It needs Kerberos, a token or this machine's host key, and pgha neither reads nor sets it": """
        EnableSSHKeysign GSSAPIAuthentication GSSAPIClientIdentity GSSAPIDelegateCredentials
        GSSAPIKexAlgorithms GSSAPIKeyExchange GSSAPIRenewalForcesRekey GSSAPIServerIdentity
        GSSAPITrustDns HostbasedAcceptedAlgorithms HostbasedAuthentication KbdInteractiveDevices
        PKCS11Provider SecurityKeyProvider""",
}

NAMES = ["{name}", "other,{name}", "*", "[127.0.0.?]:{port}", "*,!{name}", "{hashed}", "127.0.0.1"]
MARKED = ["NAME {key}", "@cert-authority NAME {ca}", "@revoked NAME {offered}\n{name} {key}"]
ABOVE_THE_KEY = [
    "# a comment\n",
    "@cert-authority *.example.com {other}",
    "@revoked * {other}",
    "@unknown * {other}",
    "no key at all",
    "{name} ssh-ed25519 AAAA",
    "{name} {other}",
]
KNOWN_HOSTS = [
    *(Case(known=line.replace("NAME", name), works=None) for line, name in product(MARKED, NAMES)),
    *(Case(known=f"{line}\n{PINNED}") for line in ABOVE_THE_KEY),
    Case(known=" {name}\t{key} a comment\r"),
    _refused("", f"{PINNED}\n@revoked * {{offered}}"),
    Case(STRICT, "@cert-authority * {ca}"),
    Case(STRICT, f"@cert-authority *.example.com {{other}}\n{PINNED}"),
]
