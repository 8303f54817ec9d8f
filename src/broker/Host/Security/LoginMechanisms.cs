using System.Globalization;
using Microsoft.Extensions.Logging;
using Milena.Metadata.Image;
using Milena.Network;
using Milena.Host.Configuration;
using Milena.Host.Ldap;
using Milena.Platform;
using Milena.Security;
using Milena.Security.Authentication;
using Milena.Security.Rules;
using Milena.Security.Tokens;
using Milena.Settings;
using Milena.Wire;

namespace Milena.Host;

/// <summary>Creates the SASL mechanisms, and the password and token validators, for the node's listeners.</summary>
/// <param name="metadata">Has the users of the cluster, which <c>kafka-configs --entity-type users</c> manages.</param>
/// <param name="isBroker">
/// Whether brokers log in as this user. Without an authorizer, only such users may act for others; null allows no user.
/// </param>
internal sealed class LoginMechanisms(
    MetadataStore metadata, IAuthorizer authorizer, TimeProvider time, ILogger log, Func<string, bool>? isBroker = null)
{
    private readonly ScramUsers[] _users =
        [.. ScramHashes.All.Select(hash => new ScramUsers(hash, new ClusterCredentials(metadata, hash)))];
    private readonly ServiceLogins _services = new(
        (user, origin) => HasClusterPermission(authorizer, isBroker, user, origin.Host, Operation.ClusterAction),
        // Acting for a user requires Alter, which already allows setting any user's password.
        (user, origin) => HasClusterPermission(authorizer, isBroker, user, origin.Host, Operation.Alter));

    /// <summary>The setting that enables LDAP password checks for PLAIN, as on Confluent's brokers.</summary>
    public const string CallbackHandlerSetting = "sasl.server.callback.handler.class";

    /// <summary>The setting with the address of the keys that sign tokens.</summary>
    public const string KeysUrlSetting = "sasl.oauthbearer.jwks.endpoint.url";

    private const string IssuerSetting = "sasl.oauthbearer.expected.issuer";
    private const string AudienceSetting = "sasl.oauthbearer.expected.audience";

    /// <summary>The issuer or audience that matches every token.</summary>
    private const string Any = "*";

    private const string Plain = "PLAIN";
    private const string Bearer = "OAUTHBEARER";
    private const string Jaas = "sasl.jaas.config";

    /// <summary>The prefix of login module options that define a user. The option's value is the password.</summary>
    private const string UserPrefix = "user_";

    private static readonly HttpClient Http = HttpClientFactory.CreateClient(
        HttpHandlerOptions.RuntimeDefaults,
        new HttpClientOptions { Timeout = TimeSpan.FromSeconds(10), MaxResponseBytes = 1 << 20 });

    /// <summary>The inter-broker credentials; null if brokers do not use PLAIN with each other.</summary>
    public BrokerLogin? Brokers { get; init; }

    /// <summary>
    /// The LDAP directory that verifies passwords if <see cref="CallbackHandlerSetting"/> selects it; null if none is
    /// configured.
    /// </summary>
    public IPasswords? Directory { get; init; }

    /// <summary>
    /// The node's settings. Users defined there, for any listener, are never looked up in <see cref="Directory"/>.
    /// </summary>
    public required StaticSettings Settings { get; init; }

    /// <summary>The name of the listener at which brokers log in to each other; null for none.</summary>
    public string? InterBrokerListener { get; init; }

    /// <summary>Null if the node does not accept delegation tokens.</summary>
    public DelegationTokens? Delegated { get; init; }

    /// <summary>
    /// False on a node without the broker role, which cannot read the credentials of the cluster's users.
    /// </summary>
    public bool HasClusterUsers { get; init; } = true;

    /// <summary>Lets a broker that has logged in by certificate act for its services and users.</summary>
    public ExternalMechanism External => new(_services);

    /// <summary>
    /// Whether a name belongs to a user that only the brokers know, for a node without the broker role.
    /// </summary>
    public Func<string, bool> IsUserOfBrokers { get; init; } = _ => false;

    /// <summary>The names for which <see cref="IsLocalUser"/> holds on a broker.</summary>
    public IEnumerable<string> LocalUsers => ConfiguredUsers.Union(metadata.Current.Access.Users.Keys);

    private HashSet<string> ConfiguredUsers => field ??= ListConfiguredUsers();

    /// <summary>Creates the logins of the HTTP services on a node with a broker.</summary>
    public static LoginMechanisms ForServices(
        NodeConfiguration configuration,
        MetadataStore metadata,
        IAuthorizer authorizer,
        LdapDirectory? ldap,
        TimeProvider time,
        ILogger log) => new(metadata, authorizer, time, log)
        {
            Brokers = BrokerSecurity.FindPlainLogin(configuration),
            Directory = ldap,
            Settings = configuration.Kafka,
        };

    public static bool IsLdap(string? handler) => handler?.Split('.') is [.., "LdapAuthenticateCallbackHandler"];

    /// <summary>Whether the cluster keeps the password of this user, or reserves the name.</summary>
    public bool IsLocalUser(string user) =>
        ConfiguredUsers.Contains(user) || metadata.Current.Access.Users.ContainsKey(user) || IsUserOfBrokers(user);

    /// <param name="chosen">
    /// The names in <c>sasl.enabled.mechanisms</c>; null if it is not set. SCRAM is then used: it needs no further
    /// settings, and Kafka's default, GSSAPI, is not implemented.
    /// </param>
    /// <param name="findFor">Looks up a setting of the listener, given the setting's name and a mechanism.</param>
    /// <exception cref="FormatException">A mechanism is not supported, or lacks a setting.</exception>
    public IReadOnlyList<OfferedMechanism> Of(Listener listener, string? chosen, Func<string, string, string?> findFor)
    {
        IEnumerable<string> names = SettingDefinition.SplitList(chosen ?? "");
        if (!names.Any())
        {
            names = ScramHashes.All.Select(hash => hash.MechanismName());
        }

        var offered = new List<OfferedMechanism>();
        foreach (var name in names)
        {
            var mechanism = CreateMechanism(listener, name, setting => findFor(setting, name));
            var maxSessionMs = long.Parse(findFor("connections.max.reauth.ms", name)!, CultureInfo.InvariantCulture);
            offered.Add(new OfferedMechanism(mechanism, TimeSpan.FromMilliseconds(maxSessionMs)));
        }

        return offered;
    }

    /// <summary>
    /// Creates a caching password validator, for clients that send their password with every request.
    /// </summary>
    /// <param name="find">Looks up a setting for the PLAIN mechanism.</param>
    /// <exception cref="FormatException">No user could log in.</exception>
    public IPasswords PasswordsFor(Func<string, string?> find)
    {
        if (!HasClusterUsers && !HasJaasOrLdapUsers(find))
        {
            throw new FormatException(
                $"Without the broker role, a node does not know the users of its cluster. Name users in listener.name.http.plain.{Jaas}, "
                    + "use LDAP, or take tokens (bearer).");
        }

        return new CachedPasswords(CreatePasswords(find), time);
    }

    /// <summary>
    /// Returns the cluster's SCRAM users if they are the only users; null if there are JAAS or LDAP users.
    /// </summary>
    /// <param name="find">Looks up a setting for the PLAIN mechanism.</param>
    public ScramUsers? GetScramUsersIfExclusive(ScramHash hash, Func<string, string?> find) =>
        HasJaasOrLdapUsers(find) ? null : _users.Single(users => users.Hash == hash);

    private static bool HasClusterPermission(
        IAuthorizer authorizer, Func<string, bool>? isBroker, Principal user, string host, Operation operation)
    {
        if (authorizer == AllowAllAuthorizer.Instance)
        {
            return isBroker?.Invoke(user.Name) == true;
        }

        return authorizer.IsAllowed(user, host, operation, Resource.Cluster);
    }

    private static bool HasJaasOrLdapUsers(Func<string, string?> find) =>
        ParseJaasUsers(find(Jaas)).Any() || IsLdap(find(CallbackHandlerSetting));

    private HashSet<string> ListConfiguredUsers()
    {
        var jaasUsers = Settings.SetNames
            .Where(name => name.EndsWith(Jaas, StringComparison.Ordinal))
            .Select(Settings.FindSet)
            .SelectMany(ParseJaasUsers)
            .Select(user => user.Key);
        var superUsers = AccessPolicy.ReservedNamesIn(Settings.GetString(AccessPolicy.SuperUsersSetting));
        var reserved = superUsers.Append(Principal.Anonymous.Name).Append(Brokers?.User).OfType<string>();
        return [.. jaasUsers, .. reserved];
    }

    private IMechanism CreateMechanism(Listener listener, string name, Func<string, string?> find) => name switch
    {
        Plain =>
            new PlainMechanism(CreatePasswords(find, Brokers?.Listener == listener.Name ? Brokers : null), _services),
        Bearer => new OAuthBearerMechanism(CreateTokenValidator(find)),
        _ when _users.FirstOrDefault(user => user.Hash.MechanismName() == name) is { } known =>
            CreateScramMechanism(listener, known, find),
        _ => throw new FormatException(
            $"sasl.enabled.mechanisms has {name}, which does not exist here: {string.Join(", ", SaslClient.Mechanisms)} do."),
    };

    private ScramMechanism CreateScramMechanism(Listener listener, ScramUsers users, Func<string, string?> find)
    {
        var isUsedByBrokers = listener.Name == InterBrokerListener
            && users.Hash.MechanismName() == Settings.GetString("sasl.mechanism.inter.broker.protocol");
        var own = isUsedByBrokers ? NodePassword.Parse(find(Jaas)) : null;
        return new ScramMechanism(users, _services, Delegated)
        {
            IsNodeLogin = (user, credential) =>
                user == own?.User && metadata.Current.Brokers.Count > 1 && credential.IsOf(users.Hash, own.Password),
        };
    }

    /// <summary>
    /// Creates the validator for PLAIN passwords. It uses the users of the JAAS configuration, as Kafka does, or the
    /// cluster's SCRAM users if that defines none. With LDAP enabled, all other users are checked against the
    /// directory.
    /// </summary>
    /// <param name="brokers">
    /// The inter-broker credentials, accepted in addition to the cluster's SCRAM users. Brokers and those users can
    /// then share the PLAIN mechanism, and no SCRAM user has to be created for the brokers.
    /// </param>
    private IPasswords CreatePasswords(Func<string, string?> find, BrokerLogin? brokers = null)
    {
        var configured = ParseJaasUsers(find(Jaas)).ToList();
        var localPasswords = CreateLocalPasswords(configured, brokers);
        if (!IsLdap(find(CallbackHandlerSetting)))
        {
            return localPasswords;
        }

        if (Directory is null)
        {
            throw new FormatException($"{CallbackHandlerSetting} asks for LDAP, and {LdapSettings.Url} is not set.");
        }

        return new OwnOrDirectoryPasswords(IsLocalUser, localPasswords, Directory);
    }

    private IPasswords CreateLocalPasswords(List<KeyValuePair<string, string>> configured, BrokerLogin? brokers)
    {
        if (configured.Count > 0)
        {
            return new ConfiguredPasswords(configured);
        }

        if (brokers is null)
        {
            return new ScramPasswords(_users);
        }

        return new CombinedPasswords(brokers.Passwords, new ScramPasswords(_users));
    }

    /// <returns>Names and passwords.</returns>
    public static IEnumerable<KeyValuePair<string, string>> ParseJaasUsers(string? jaas) =>
        SaslOptions.OptionsOf(jaas ?? "")
            .Where(option => option.Key.StartsWith(UserPrefix, StringComparison.Ordinal))
            .Select(option => KeyValuePair.Create(option.Key[UserPrefix.Length..], option.Value));

    /// <param name="find">Looks up a setting for the OAUTHBEARER mechanism.</param>
    public TokenRules ReadTokenRules(Func<string, string?> find) => new()
    {
        Issuer = find(IssuerSetting) is { } issuer and not Any ? issuer : null,
        Audiences = ReadAudiences(find).Contains(Any) ? [] : ReadAudiences(find),
        SubjectClaim = find("sasl.oauthbearer.sub.claim.name")!,
        ScopeClaim = find("sasl.oauthbearer.scope.claim.name")!,
        GroupsClaim = find("confluent.oauth.groups.claim.name") is { Length: > 0 } claim ? claim : null,
        ClockSkew = TimeSpan.FromSeconds(
            int.Parse(find("sasl.oauthbearer.clock.skew.seconds")!, CultureInfo.InvariantCulture)),
        IsLocalUser = IsLocalUser,
    };

    /// <param name="find">Looks up a setting for the OAUTHBEARER mechanism.</param>
    /// <exception cref="FormatException">A setting is missing or invalid.</exception>
    public ITokens CreateTokenValidator(Func<string, string?> find)
    {
        RequireTokenSettings(find);
        var address = find(KeysUrlSetting)!;
        if (!Uri.TryCreate(address, UriKind.Absolute, out var source)
            || source.Scheme is not ("http" or "https" or "file"))
        {
            throw new FormatException(
                $"'{Redactor.HideUserInfo(address)}' is no value for sasl.oauthbearer.jwks.endpoint.url: it takes an address that begins with https:// or file://.");
        }

        TimeSpan ReadDuration(string name) =>
            TimeSpan.FromMilliseconds(long.Parse(find(name)!, CultureInfo.InvariantCulture));
        var keys = new JsonWebKeys(
            cancellation => source.IsFile
                ? File.ReadAllTextAsync(source.LocalPath, cancellation)
                : Http.GetStringAsync(source, cancellation),
            failure => NodeLog.NoTokenKeys(log, address, failure.Message),
            ReadDuration("sasl.oauthbearer.jwks.endpoint.refresh.ms"),
            ReadDuration("sasl.oauthbearer.jwks.endpoint.retry.backoff.max.ms"),
            time);
        return new SignedTokens(keys, ReadTokenRules(find), time);
    }

    private static string[] ReadAudiences(Func<string, string?> find) =>
        SettingDefinition.SplitList(find(AudienceSetting) ?? "");

    /// <summary>A provider signs with the same keys for other applications, and often for other tenants.</summary>
    private static void RequireTokenSettings(Func<string, string?> find)
    {
        var missing = new List<string>();
        if (string.IsNullOrWhiteSpace(find(KeysUrlSetting)))
        {
            missing.Add($"{KeysUrlSetting}=URL_OF_THE_KEYS");
        }

        if (string.IsNullOrWhiteSpace(find(IssuerSetting)))
        {
            missing.Add($"{IssuerSetting}=ISSUER");
        }

        if (ReadAudiences(find).Length == 0)
        {
            missing.Add($"{AudienceSetting}=AUDIENCE");
        }

        if (missing.Count > 0)
        {
            throw new FormatException(
                "A token counts only if your identity provider has signed it for this cluster. Issuer and audience are "
                    + $"the claims iss and aud of your tokens, or {Any} to accept any. Add to the configuration:\n"
                    + string.Join('\n', missing));
        }
    }
}
