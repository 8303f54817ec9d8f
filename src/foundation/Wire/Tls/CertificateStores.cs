using System.Net.Security;
using System.Security.Cryptography.X509Certificates;
using System.Text;

namespace Milena.Wire;

/// <summary>The current certificates and keys of one side of a TLS connection.</summary>
/// <param name="Identity">The certificate that this side presents; null for none.</param>
/// <param name="Trusted">
/// The certificates that the peer's chain must lead to; null for the system's trust store.
/// </param>
public sealed record LoadedCertificates(SslStreamCertificateContext? Identity, X509Certificate2Collection? Trusted)
{
    /// <summary>All certificates in the key store. A root among them is not sent to peers.</summary>
    public X509Certificate2Collection KeyStoreCertificates { get; init; } = [];

    internal RevokedCertificates Revoked { get; init; } = RevokedCertificates.None;

    /// <summary>As <see cref="PeerCertificate.WhyRefused"/>, with the trust store and its revocation lists.</summary>
    public string? FindPeerProblem(
        X509Certificate2? certificate, X509Chain? chain, SslPolicyErrors errors, string? host)
    {
        if (chain is not null && Revoked.FindIn(chain) is { } revoked)
        {
            return $"the certificate {revoked.Subject} with the serial number {revoked.SerialNumber} is revoked";
        }

        return PeerCertificate.WhyRefused(certificate, chain, errors, Trusted, host);
    }
}

/// <summary>
/// Reads the stores that <see cref="TlsOptions"/> name, and reads them again when a file has changed.
/// </summary>
/// <remarks>Checks the files when a connection begins, at most once a second. Thread-safe.</remarks>
public sealed class CertificateStores
{
    private static readonly TimeSpan CheckInterval = TimeSpan.FromSeconds(1);

    private readonly Lock _gate = new();
    private readonly TlsOptions _options;
    private readonly TimeProvider _time;
    private readonly Action<string>? _log;
    private byte[]? _keyStoreBytes;
    private byte[]? _trustStoreBytes;
    private long _checkedAt;
    private string? _parseFailure;
    private string? _problem;
    private LoadedCertificates _current;

    /// <summary>Loads the certificates that the options name.</summary>
    /// <param name="tell">
    /// Receives a log message when files change: that they are now in use, or why they are not.
    /// </param>
    /// <exception cref="FormatException">A store cannot be read. The message names it.</exception>
    public CertificateStores(TlsOptions options, TimeProvider time, Action<string>? tell = null)
    {
        _options = options;
        _time = time;
        _log = tell;
        _keyStoreBytes = ReadFile(options.KeyStoreFile);
        _trustStoreBytes = ReadFile(options.TrustStoreFile);
        _current = LoadCertificates();
        _checkedAt = time.GetTimestamp();
        if (_current.Revoked.HasDamagedList)
        {
            _log?.Invoke(DescribeDamagedList());
        }
    }

    /// <summary>The settings that name the certificates.</summary>
    public TlsOptions Options => _options;

    /// <summary>
    /// The certificates for a new connection. Reading this property reloads changed files from time to time.
    /// </summary>
    public LoadedCertificates Current
    {
        get
        {
            lock (_gate)
            {
                if (_time.GetElapsedTime(_checkedAt) >= CheckInterval)
                {
                    _checkedAt = _time.GetTimestamp();
                    ReloadIfChanged();
                }

                return _current;
            }
        }
    }

    /// <summary>
    /// Why the files could not be used when <see cref="Current"/> last read them, so that earlier certificates stay in
    /// use, or that a revocation list is not applied; null if all is in use.
    /// </summary>
    public string? Problem =>
        Volatile.Read(ref _problem) ?? (_current.Revoked.HasDamagedList ? DescribeDamagedList() : null);

    private string DescribeDamagedList() =>
        $"A revocation list in {_options.TrustStoreFile ?? "ssl.truststore.certificates"} is damaged, and not applied.";

    /// <summary>
    /// Reloads changed files. If a file is unusable, for example half written, the previous certificates stay in use.
    /// </summary>
    private void ReloadIfChanged()
    {
        try
        {
            var key = ReadFile(_options.KeyStoreFile);
            var trust = ReadFile(_options.TrustStoreFile);
            var hasSameKey = key.AsSpan().SequenceEqual(_keyStoreBytes);
            if (!hasSameKey || !trust.AsSpan().SequenceEqual(_trustStoreBytes))
            {
                _keyStoreBytes = key;
                _trustStoreBytes = trust;
                _parseFailure = TryUseChangedFile(hasSameKey ? _options.TrustStoreFile : _options.KeyStoreFile);
            }

            ReportProblem(_parseFailure);
        }
        catch (FormatException e)
        {
            ReportProblem(e.Message);
        }
    }

    /// <returns>Null if the stores are in use now; otherwise why they are not.</returns>
    private string? TryUseChangedFile(string? file)
    {
        try
        {
            var loaded = LoadCertificates();
            var hasNewDamage =
                !_current.Revoked.HasDamagedList || loaded.Revoked.Lists.Count < _current.Revoked.Lists.Count;
            if (loaded.Revoked.HasDamagedList && hasNewDamage)
            {
                // A half-written list must not make revoked certificates valid again.
                return DescribeDamagedList();
            }

            _current = loaded;
            _log?.Invoke($"{file} has changed: new connections use {DescribeIdentity(_current)}");
            return null;
        }
        catch (FormatException e)
        {
            return e.Message;
        }
    }

    private void ReportProblem(string? problem)
    {
        if (problem is not null && problem != _problem)
        {
            _log?.Invoke($"New certificates are not used, and the ones from before stay. {problem}");
        }

        _problem = problem;
    }

    private static string DescribeIdentity(LoadedCertificates certificates)
    {
        if (certificates.Identity?.TargetCertificate is not { } identity)
        {
            return "its certificates";
        }

        return $"the certificate {identity.Subject}, valid until {identity.NotAfter.ToUniversalTime():yyyy-MM-dd HH:mm} UTC";
    }

    private LoadedCertificates LoadCertificates()
    {
        var keyStore = ParseKeyStore();
        var identity = keyStore is null ? null : LoadIdentity(keyStore);
        var trustStore = ParseTrustStore();
        return new LoadedCertificates(identity, trustStore?.Certificates)
        {
            KeyStoreCertificates = keyStore?.Certificates ?? [],
            Revoked = trustStore?.Revoked ?? RevokedCertificates.None,
        };
    }

    private SslStreamCertificateContext LoadIdentity(StoreContents contents)
    {
        var identity = contents.Identity
            ?? throw new FormatException($"The key store {_options.KeyStoreFile} has no private key.");
        if (OperatingSystem.IsWindows())
        {
            // Windows cannot use a key for TLS that exists only in memory.
            identity = X509CertificateLoader.LoadPkcs12(identity.Export(X509ContentType.Pkcs12), password: null);
        }

        // Offline: never download intermediate certificates from URLs that a certificate names.
        return SslStreamCertificateContext.Create(identity, contents.Certificates, offline: true);
    }

    private StoreContents? ParseKeyStore()
    {
        if (_keyStoreBytes is { } file)
        {
            return ParseStore(_options.KeyStoreFile!, file, _options.KeyStorePassword, _options.KeyPassword);
        }

        if (_options.KeyPem is { } key)
        {
            var pem = Encoding.UTF8.GetBytes($"{_options.CertificatePem}\n{key}");
            return ParseStore("in ssl.keystore.key", pem, keyPassword: _options.KeyPassword);
        }

        return null;
    }

    private StoreContents? ParseTrustStore()
    {
        if (_trustStoreBytes is { } file)
        {
            return ParseStore(_options.TrustStoreFile!, file, _options.TrustStorePassword);
        }

        if (_options.TrustedPem is { } pem)
        {
            return ParseStore("in ssl.truststore.certificates", Encoding.UTF8.GetBytes(pem));
        }

        return null;
    }

    private static StoreContents ParseStore(
        string name, byte[] content, string? password = null, string? keyPassword = null)
    {
        try
        {
            return StoreContents.Read(content, password, keyPassword);
        }
        catch (FormatException e)
        {
            throw new FormatException($"The store {name} cannot be used: {e.Message}.", e);
        }
    }

    private static byte[]? ReadFile(string? file)
    {
        try
        {
            return file is null ? null : File.ReadAllBytes(file);
        }
        catch (Exception e) when (e is IOException or UnauthorizedAccessException)
        {
            throw new FormatException($"The store {file} cannot be read: {e.Message}", e);
        }
    }
}
