namespace Milena.Wire;

/// <summary>
/// Applies <see cref="SecurityOptions"/> to the connections of one client. Its certificates are read once for all of
/// them.
/// </summary>
public sealed class ClientSecurity
{
    private readonly SecurityOptions _options;
    private readonly CertificateStores? _stores;
    private readonly ExternalLogin? _external;

    /// <summary>Loads the certificates that the options name.</summary>
    /// <exception cref="FormatException">A store of certificates cannot be read. The message names it.</exception>
    public ClientSecurity(SecurityOptions options)
    {
        _options = options;
        _stores = options.Tls is { } tls ? new CertificateStores(tls, TimeProvider.System) : null;
    }

    private ClientSecurity(ClientSecurity original, SecurityOptions options, ExternalLogin? external)
    {
        _options = options;
        _stores = original._stores;
        _external = external;
        FindPassword = original.FindPassword;
    }

    /// <summary>Gives the password for each login, if it can change; null to use that of the options.</summary>
    public Func<string>? FindPassword { get; init; }

    /// <summary>The certificates; null without TLS.</summary>
    public CertificateStores? Stores => _stores;

    /// <summary>Whether connections use TLS.</summary>
    public bool HasTls => _stores is not null;

    /// <summary>Whether connections log in with SASL.</summary>
    public bool LogsIn => _options.Sasl is not null || _external is not null;

    /// <summary>The SASL user; null without SASL.</summary>
    public string? User => _options.Sasl?.User;

    /// <summary>Begins TLS on a connection, if the options ask for it.</summary>
    /// <param name="plain">A connection on which nothing was sent yet. Disposed if this call fails.</param>
    /// <returns>The stream to use from now on.</returns>
    /// <exception cref="IOException">The two sides cannot agree on TLS. The message says why.</exception>
    public async Task<Stream> SecureAsync(Stream plain, string host, CancellationToken cancellation) =>
        _stores is null ? plain : await ClientTls.OpenAsync(plain, host, _stores, cancellation).ConfigureAwait(false);

    /// <summary>Whether this login can act on behalf of another principal.</summary>
    public bool SpeaksForOthers => _options.Sasl is { Token: null } || _external is not null;

    /// <summary>
    /// The same login on behalf of another principal (<see cref="SaslOptions.ActAs"/>). A login by token or certificate
    /// cannot do that and is returned unchanged.
    /// </summary>
    public ClientSecurity As(string principal)
    {
        if (_options.Sasl is not { Token: null } sasl)
        {
            return this;
        }

        return new ClientSecurity(this, _options with { Sasl = sasl with { ActAs = principal } }, external: null);
    }

    /// <summary>As <see cref="As"/>, for a broker whose login is its certificate.</summary>
    public ClientSecurity AsByCertificate(string principal) => new(this, _options, new ExternalLogin(principal));

    /// <inheritdoc cref="SaslClient.LogInAsync"/>
    internal async Task<TimeSpan?> LogInAsync(SoleRequest ask, CancellationToken cancellation)
    {
        if (_external is not null)
        {
            await _external.LogInAsync(ask).ConfigureAwait(false);
            return null;
        }

        if (_options.Sasl is not { } sasl)
        {
            return null;
        }

        if (FindPassword is not null)
        {
            sasl = sasl with { Password = FindPassword() };
        }

        return await SaslClient.LogInAsync(sasl, ask, cancellation).ConfigureAwait(false);
    }
}
