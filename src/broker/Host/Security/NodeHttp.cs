using System.Globalization;
using System.Net.Security;
using Microsoft.Extensions.Logging;
using Milena.Host.Child;
using Milena.Host.Configuration;
using Milena.Host.Modules;
using Milena.Http;
using Milena.Network;
using Milena.Platform;
using Milena.Security;
using Milena.Security.Auditing;
using Milena.Security.Authentication;
using Milena.Security.Tokens;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host;

/// <summary>Authentication and TLS for the node's HTTP services, and for the requests between them.</summary>
/// <remarks>
/// The services are configured like a Kafka listener named <c>HTTP</c>: <c>listener.name.http.*</c> settings override
/// those of <see cref="HttpSettings.Listener"/> and the broker-wide ones.
/// </remarks>
public sealed class NodeHttp
{
    private const string Listener = "http";

    private readonly HttpLogins? _logins;
    private readonly IAuthorizer _authorizer;
    private readonly AuditTrail? _audit;
    private readonly ServerTls? _tls;
    private readonly Func<string, string, ProtocolLogins>? _loginsFor;

    /// <summary>Signs the requests to the child process; null unless this process has one.</summary>
    private readonly ChildSecret? _childTokens;

    /// <param name="audit">Null where nothing is audited.</param>
    /// <param name="childSecret">Null on a node with one process.</param>
    /// <exception cref="StartupException">A setting or a certificate cannot be used.</exception>
    internal NodeHttp(
        NodeConfiguration configuration,
        LoginMechanisms mechanisms,
        IAuthorizer authorizer,
        AuditTrail? audit,
        TimeProvider time,
        ILogger log,
        ChildSecret? childSecret = null)
    {
        _childTokens = configuration.Part == NodePart.Parent ? childSecret : null;
        _authorizer = authorizer;
        _audit = audit;
        string? Find(string name, string? mechanism = null) => FindListenerSetting(configuration, name, mechanism);
        var clientCertificates = CertificatesOf(configuration);
        try
        {
            if (configuration.Http.HasTls)
            {
                var mapping = Find("ssl.principal.mapping.rules") is { Length: > 0 } rules
                    ? new PrincipalMapping(rules)
                    : PrincipalMapping.Default;
                _tls = new ServerTls(
                    TlsOptions.From(name => Find(name)),
                    clientCertificates,
                    mapping,
                    time,
                    change => NodeLog.ListenerChanged(log, "HTTP", change));
            }

            if (configuration.Http.Authentication.Count > 0 || clientCertificates != ClientCertificates.None)
            {
                IPasswords? passwords = null;
                if (configuration.Http.Authentication.Contains("basic"))
                {
                    passwords = mechanisms.PasswordsFor(name => Find(name, "PLAIN"));
                }

                ITokens? tokens = null;
                if (configuration.Http.Authentication.Contains("bearer"))
                {
                    tokens = mechanisms.CreateTokenValidator(name => Find(name, "OAUTHBEARER"));
                }

                var delay = TimeSpan.FromMilliseconds(
                    long.Parse(Find("connection.failed.authentication.delay.ms")!, CultureInfo.InvariantCulture));
                HttpLogins CreateLogins(string protocol, string auditName) =>
                    new(passwords, tokens, authorizer, delay, time, log)
                    {
                        Certificates = clientCertificates == ClientCertificates.None ? null : _tls!.PrincipalOf,
                        Audit = audit,
                        ParentTokens = configuration.Part == NodePart.Child ? childSecret : null,
                        Protocol = (protocol, auditName),
                    };

                TokenRules = mechanisms.ReadTokenRules(name => Find(name, "OAUTHBEARER"));
                _logins = CreateLogins("HTTP", "http");
                _loginsFor = (protocol, auditName) =>
                {
                    var logins = CreateLogins(protocol, auditName);
                    var scram = passwords is null
                        ? null
                        : mechanisms.GetScramUsersIfExclusive(ScramHash.Sha256, name => Find(name, "PLAIN"));
                    return new ProtocolLogins(
                        logins, authorizer, logins.RejectAsync, passwords is not null, tokens is not null, scram);
                };
            }
        }
        catch (FormatException e)
        {
            throw new StartupException(
                $"The HTTP services cannot be opened ({NodeKeys.HttpAuthentication}, {NodeKeys.HttpTls}): {e.Message}");
        }

        var hasDefaults = _logins is null
            && _tls is null
            && audit is null
            && configuration.Http.AllowedHosts.Count == 0;
        if (hasDefaults)
        {
            return;
        }

        Security = new HttpSecurity
        {
            AllowedHosts = configuration.Http.AllowedHosts,
            Logins = _logins,
            Tls = _tls is null ? null : CreateServerTlsOptions,
            Audit = audit,
        };
    }

    /// <summary>Whether every client of the services needs a password, a token or a certificate.</summary>
    internal static bool RequiresLogin(NodeConfiguration configuration) =>
        configuration.Http.Authentication.Count > 0 || CertificatesOf(configuration) == ClientCertificates.Required;

    /// <summary>
    /// Determines whether clients must present a certificate. As with Kafka's SASL listeners, the broker-wide
    /// <c>ssl.client.auth</c> is ignored if users have chosen another authentication scheme.
    /// </summary>
    internal static ClientCertificates CertificatesOf(NodeConfiguration configuration)
    {
        if (!configuration.Http.HasTls)
        {
            return ClientCertificates.None;
        }

        var clientAuth = FindPrefixedSetting(configuration, "ssl.client.auth", mechanism: null);
        if (configuration.Http is { Authentication: [] } or { Listener.HasSasl: false })
        {
            clientAuth ??= configuration.Kafka.FindSet("ssl.client.auth");
        }

        return clientAuth switch
        {
            "required" => ClientCertificates.Required,
            "requested" => ClientCertificates.Requested,
            _ => ClientCertificates.None,
        };
    }

    /// <summary>The security settings of all HTTP services; null if none are configured.</summary>
    public HttpSecurity? Security { get; }

    /// <summary>Null without TLS.</summary>
    internal CertificateUse? CertificateUse => _tls is null ? null : CertificateUse.Of(Listener, _tls);

    public bool HasLogins => _logins is not null;

    /// <summary>Whether users of the services have different permissions.</summary>
    public bool AppliesAcls => HasLogins && _authorizer != AllowAllAuthorizer.Instance;

    /// <summary>How a token's claims map to a user and groups; null if authentication is off.</summary>
    public TokenRules? TokenRules { get; }

    /// <summary>Audits and logs a login that a service has rejected by itself.</summary>
    public void ReportFailedLogin(string host, string mechanism, string reason) =>
        _logins?.Reject(host, mechanism, reason);

    /// <summary>Provides the HTTP logins to a service with another protocol; null if authentication is off.</summary>
    /// <param name="protocol">The protocol's name in the log.</param>
    /// <param name="auditName">The protocol's name in audit events.</param>
    public ProtocolLogins? LoginsFor(string protocol, string auditName) => _loginsFor?.Invoke(protocol, auditName);

    /// <summary>
    /// Creates a handler with which an in-process client calls this node's own services on behalf of an authenticated
    /// user. It must not be used for other servers.
    /// </summary>
    /// <returns>The handler, which the caller disposes; null if neither authentication nor TLS is enabled.</returns>
    public HttpMessageHandler? HandlerFor(Requester user) =>
        _logins is null && _tls is null ? null : new OwnHandler(_logins, _childTokens, user, _tls);

    /// <summary>Like the other overload, for a service of this node.</summary>
    public HttpMessageHandler? HandlerFor(string service) => HandlerFor(NodeContext.RequesterOf(service));

    /// <summary>Returns the caller that authorizes schema registry requests made on behalf of a user.</summary>
    public HttpCaller CallerOf(Requester user) =>
        new(user.Principal, user.Host, _authorizer) { Audit = _audit, Request = ("schema registry", null) };

    /// <summary>
    /// Creates the handler for requests to other nodes' HTTP services. Their certificates must be trusted by
    /// <c>ssl.truststore.location</c>.
    /// </summary>
    public HttpMessageHandler PeerHandler() => _tls is null ? CreatePeerHandler(tls: null) : new RenewedHandler(_tls);

    private static HttpMessageHandler CreatePeerHandler(SslClientAuthenticationOptions? tls) =>
        HttpClientFactory.CreateHandler(
            new HttpHandlerOptions { ConnectionLifetime = Timeout.InfiniteTimeSpan, Tls = tls });

    /// <summary>The most specific value wins: the mechanism's, the listener's, the broker's, the default.</summary>
    private static string? FindListenerSetting(NodeConfiguration configuration, string name, string? mechanism) =>
        FindPrefixedSetting(configuration, name, mechanism)
        ?? configuration.Kafka.FindSet(name)
        ?? SettingTable.Broker.Find(name)?.Default;

    private static string? FindPrefixedSetting(NodeConfiguration configuration, string name, string? mechanism)
    {
        return FindFor(Listener) ?? (configuration.Http.Listener is { } listener ? FindFor(listener.Name) : null);

        string? FindFor(string prefix)
        {
            var settings = configuration.Kafka;
            var value = mechanism is null ? null : settings.FindSet(ListenerSettings.NameOf(prefix, name, mechanism));
            return value ?? settings.FindSet(ListenerSettings.NameOf(prefix, name));
        }
    }

    private SslServerAuthenticationOptions CreateServerTlsOptions(string host) => _tls!.OptionsFor(
        (_, error) =>
        {
            if (error is not null)
            {
                _logins!.Reject(host, HttpLogins.CertificateMechanism, error);
            }
        },
        takesOwn: true);

    /// <summary>
    /// Presents this node's certificate chain, and switches to new connections when the certificate is renewed.
    /// </summary>
    private sealed class RenewedHandler(ServerTls tls) : HttpMessageHandler
    {
        private volatile Inner _inner = new(tls);

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (_inner.Identity != tls.Certificates.Identity)
            {
                // Do not dispose the old handler: it may have running requests. Its connections close when they are
                // idle.
                _inner = new Inner(tls);
            }

            return _inner.Invoker.SendAsync(request, cancellationToken);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing)
            {
                _inner.Invoker.Dispose();
            }

            base.Dispose(disposing);
        }

        private sealed class Inner
        {
            public Inner(ServerTls tls)
            {
                var certificates = tls.Certificates;
                Identity = certificates.Identity;
                var handler = CreatePeerHandler(new SslClientAuthenticationOptions
                {
                    CertificateChainPolicy = PeerCertificate.PolicyFor(certificates.Trusted),
                    ClientCertificateContext = Identity,
                });
                Invoker = new HttpMessageInvoker(handler);
            }

            public SslStreamCertificateContext? Identity { get; }

            public HttpMessageInvoker Invoker { get; }
        }
    }

    /// <summary>Sends requests to this node's own services, with a token for the user.</summary>
    private sealed class OwnHandler : DelegatingHandler
    {
        private readonly HttpLogins? _logins;
        private readonly ChildSecret? _childTokens;
        private readonly Requester _user;
        private readonly string? _authorization;

        public OwnHandler(HttpLogins? logins, ChildSecret? childTokens, Requester user, ServerTls? tls)
        {
            _logins = logins;
            _childTokens = childTokens;
            _user = user;
            _authorization = logins?.IssueToken(user);
            InnerHandler = HttpClientFactory.CreateHandler(new HttpHandlerOptions
            {
                DrainsAbandonedResponses = false,
                Tls = tls is null ? null : PinOwnCertificate(tls),
            });
        }

        protected override Task<HttpResponseMessage> SendAsync(
            HttpRequestMessage request, CancellationToken cancellationToken)
        {
            if (_authorization is not null)
            {
                // Each child has another secret, and the handler outlives the child.
                var authorization = _childTokens?.IssueToken(_user) ?? _authorization;
                request.Headers.TryAddWithoutValidation("Authorization", authorization);
            }

            return base.SendAsync(request, cancellationToken);
        }

        protected override void Dispose(bool disposing)
        {
            if (disposing && _authorization is not null)
            {
                _logins!.RevokeToken(_authorization);
            }

            base.Dispose(disposing);
        }

        /// <summary>
        /// Accepts only this node's certificate. Host names are not checked, because the address is the node's own.
        /// </summary>
        private static SslClientAuthenticationOptions PinOwnCertificate(ServerTls tls) => new()
        {
            LocalCertificateSelectionCallback = (_, _, _, _, _) => tls.Certificates.Identity!.TargetCertificate,
            RemoteCertificateValidationCallback = (_, presented, _, _) =>
                presented is not null
                && presented.GetRawCertData()
                    .AsSpan()
                    .SequenceEqual(tls.Certificates.Identity!.TargetCertificate.RawDataMemory.Span),
        };
    }
}
