using System.Collections.Immutable;
using System.Globalization;
using System.Text.RegularExpressions;
using Milena.Sql.Postgres;
using Milena.Sql.Postgres.Catalogs;
using Milena.Sql.Postgres.Types;
using Milena.Sql.Server.Running;

namespace Milena.Sql.Server.Postgres;

/// <summary>
/// An immutable snapshot of a session's settings. SET creates a new snapshot, and ROLLBACK restores an earlier one.
/// </summary>
/// <param name="Initial">
/// The defaults, overridden by the client's startup parameters. RESET restores these values.
/// </param>
/// <param name="Lasting">The values that persist after the transaction commits.</param>
/// <param name="Current">The values in effect: <paramref name="Lasting"/>, overridden by SET LOCAL.</param>
internal sealed partial record SessionSettings(
    ImmutableDictionary<string, string> Initial,
    ImmutableDictionary<string, string> Lasting,
    ImmutableDictionary<string, string> Current)
{
    public const string TimeZone = "TimeZone";
    public const string StatementTimeout = "statement_timeout";
    public const string ReadOnly = "transaction_read_only";
    public const string Isolation = "transaction_isolation";

    /// <summary>
    /// The prefix of the settings that hold the defaults for new transactions, as in
    /// <c>default_transaction_read_only</c>.
    /// </summary>
    public const string DefaultPrefix = "default_";

    private const int MaxNames = 1000;
    private const int MaxLength = 10_000;

    private static readonly string[] IsolationLevels =
        ["read uncommitted", "read committed", "repeatable read", "serializable"];

    /// <summary>Cached, because every query needs these settings and they seldom change.</summary>
    private (object? Source, IReadOnlyDictionary<string, string> Values) _cachedQuerySettings;

    /// <summary>
    /// The settings that are reported to the client (ParameterStatus) at startup and whenever they change.
    /// </summary>
    public static IReadOnlyList<string> Reported { get; } =
    [
        "server_version", "server_encoding", "client_encoding", "application_name", "default_transaction_read_only",
        "in_hot_standby", "is_superuser",
        "session_authorization", "DateStyle", "IntervalStyle", TimeZone, "integer_datetimes",
        "standard_conforming_strings",
    ];

    /// <summary>The ksqlDB settings among the current values. They are passed to queries.</summary>
    public IReadOnlyDictionary<string, string> OfQueries
    {
        get
        {
            if (!ReferenceEquals(_cachedQuerySettings.Source, Current))
            {
                _cachedQuerySettings = (Current, Current.Where(pair => KnownSettings.Has(pair.Key)).ToDictionary());
            }

            return _cachedQuerySettings.Values;
        }
    }

    public PgStyles Styles => PgStyles.FromSettings(name => Current[name]);

    public string? this[string name] => Current.GetValueOrDefault(name);

    /// <param name="startup">The parameters of the startup message.</param>
    /// <exception cref="SqlException">One of them is unknown, or has a wrong value.</exception>
    public static SessionSettings Of(string user, IReadOnlyDictionary<string, string> startup)
    {
        if (startup.GetValueOrDefault("replication") is not (null or "false" or "off" or "no" or "0"))
        {
            throw SqlError.Of(SqlError.FeatureNotSupported, "replication is not supported");
        }

        var defaults = KnownParameters.All.Add("session_authorization", user);
        var settings = new SessionSettings(defaults, defaults, defaults);
        var options = Option().Matches(startup.GetValueOrDefault("options") ?? "").Select(ParseStartupOption);
        var proposedSettings = options.Concat(startup)
            .Where(option => option.Key is not ("user" or "database" or "options" or "replication"));
        foreach (var (name, value) in proposedSettings)
        {
            settings = settings.WithProposed(name, value);
        }

        var initial = settings.Lasting;
        if (Dumps.IsDump(settings["application_name"]))
        {
            initial = initial.SetItems(Dumps.Version);
        }

        return new SessionSettings(initial, initial, initial).AfterTransaction();
    }

    /// <summary>Parses a duration such as 500, 500ms, 30s or 2min. A bare number is in milliseconds.</summary>
    /// <exception cref="SqlException">The text is not a duration.</exception>
    public static TimeSpan ParseDuration(string name, string text)
    {
        var parts = Duration().Match(text);
        if (!parts.Success)
        {
            throw CreateInvalidValueError(name, text);
        }

        var unitMs = parts.Groups[2].Value switch
        {
            "us" => 0.001,
            "s" => 1000,
            "min" => 60_000,
            "h" => 3_600_000,
            "d" => 86_400_000,
            _ => 1,
        };
        var milliseconds = double.Parse(parts.Groups[1].Value, CultureInfo.InvariantCulture) * unitMs;
        if (milliseconds > int.MaxValue)
        {
            throw CreateInvalidValueError(name, text);
        }

        return TimeSpan.FromMilliseconds(Math.Ceiling(milliseconds));
    }

    public static bool ParseFlag(string name, string text) => text.ToUpperInvariant() switch
    {
        "ON" or "TRUE" or "YES" or "1" or "T" => true,
        "OFF" or "FALSE" or "NO" or "0" or "F" => false,
        _ => throw CreateInvalidValueError(name, text),
    };

    /// <summary>
    /// Returns the warning, if any, for a name that is a ksqlDB setting or a likely misspelling of one. Other names get
    /// no warning, because applications may define custom settings.
    /// </summary>
    public static string? FindNameWarning(string name)
    {
        var isMeantForQueries = KnownSettings.Has(name)
            || (name.Contains('.', StringComparison.Ordinal) && KnownSettings.Session.IsMistyped(name));
        return isMeantForQueries ? KnownSettings.Session.Check(name) : null;
    }

    public static SqlException CreateUnknownSettingError(string name) =>
        SqlError.Of(SqlError.UndefinedObject, $"unrecognized configuration parameter \"{name}\"");

    /// <param name="value">The new value, or null to restore the initial value.</param>
    /// <exception cref="SqlException">The setting is unknown, or cannot have the value.</exception>
    public SessionSettings With(string name, string? value, bool isLocal)
    {
        // As in PostgreSQL, any name that contains a dot is accepted as a custom setting.
        if (!Current.TryGetKey(name, out var canonicalName)
            && !name.Contains('.', StringComparison.Ordinal)
            && !KnownSettings.Has(name))
        {
            throw CreateUnknownSettingError(name);
        }

        var hasTooManyNames = Current.Count >= MaxNames && !Current.ContainsKey(name);
        var isTooLong = value is not null && name.Length + value.Length > MaxLength;
        if (hasTooManyNames || isTooLong)
        {
            throw SqlError.Of(
                SqlError.ProgramLimitExceeded,
                $"a session may have {MaxNames} settings of {MaxLength} characters each");
        }

        value = value is null ? Initial.GetValueOrDefault(canonicalName) : ValidateAndNormalize(canonicalName, value);
        return this with { Lasting = isLocal ? Lasting : ApplyChange(Lasting), Current = ApplyChange(Current) };

        ImmutableDictionary<string, string> ApplyChange(ImmutableDictionary<string, string> settings) =>
            value is null ? settings.Remove(canonicalName) : settings.SetItem(canonicalName, value);
    }

    public SettingInfo Describe(string name) => new(
        KnownParameters.All.GetValueOrDefault(name),
        Initial.GetValueOrDefault(name),
        KnownParameters.IsFlag(name),
        IsFixed: KnownParameters.Facts.ContainsKey(name));

    public SessionSettings Reset() =>
        this with { Lasting = Initial, Current = Initial.SetItem(ReadOnly, Current[ReadOnly]) };

    /// <summary>Discards SET LOCAL values and resets the transaction modes to their defaults.</summary>
    public SessionSettings AfterTransaction() => this with
    {
        Current = Lasting.SetItem(ReadOnly, Lasting[DefaultPrefix + ReadOnly])
            .SetItem(Isolation, Lasting[DefaultPrefix + Isolation]),
    };

    private string ValidateAndNormalize(string name, string value)
    {
        if (KnownParameters.Facts.ContainsKey(name))
        {
            throw SqlError.Of(States.FixedSetting, $"parameter \"{name}\" cannot be changed");
        }

        var normalized = NormalizeValue(name, value);
        if (KnownParameters.All.ContainsKey(name) && name.EndsWith("_timeout", StringComparison.Ordinal))
        {
            ParseDuration(name, value);
        }

        if (!KnownParameters.Fixed.TryGetValue(name, out var fixedValue))
        {
            return normalized;
        }

        var isCompatibleEncoding = name == "client_encoding" && ToComparisonKey(value) is "UNICODE" or "SQLASCII";
        if (isCompatibleEncoding || ToComparisonKey(normalized) == ToComparisonKey(fixedValue))
        {
            return fixedValue;
        }

        throw SqlError.Of(SqlError.FeatureNotSupported, $"parameter \"{name}\" can only be \"{fixedValue}\"");
    }

    private string NormalizeValue(string name, string value)
    {
        var lowerCase = value.ToLowerInvariant();
        return name switch
        {
            TimeZone => PgZones.NormalizeSetting(value),
            DialectSetting.Name => DialectSetting.Normalize(value),
            PgStyles.DateStyle or PgStyles.IntervalStyle or PgStyles.ByteaOutput or PgStyles.ExtraFloatDigits =>
                PgStyles.NormalizeSetting(name, value, Current[name]) ?? throw CreateInvalidValueError(name, value),
            Isolation or DefaultPrefix + Isolation when IsolationLevels.Contains(lowerCase) => lowerCase,
            Isolation or DefaultPrefix + Isolation => throw CreateInvalidValueError(name, value),
            "role" when lowerCase == "none" => lowerCase,
            "session_authorization" or "role" when value == Current["session_authorization"] => value,
            "session_authorization" or "role" => throw SqlError.Of(
                SqlError.InsufficientPrivilege, "a session cannot change its user; connect again as that user"),
            _ when KnownParameters.IsFlag(name) => ParseFlag(name, value) ? "on" : "off",
            _ => value,
        };
    }

    private static string ToComparisonKey(string text) =>
        string.Concat(text.Where(char.IsLetterOrDigit)).ToUpperInvariant();

    private static KeyValuePair<string, string> ParseStartupOption(Match option)
    {
        var name = option.Groups[1].Value.Replace('-', '_');
        var value = Escape().Replace(option.Groups[2].Value, "$1");
        return KeyValuePair.Create(name, value);
    }

    /// <summary>
    /// Applies a startup parameter, but ignores an unsupported value. Clients propose an encoding and a date style when
    /// they connect, and then adopt the values that the server reports.
    /// </summary>
    private SessionSettings WithProposed(string name, string value)
    {
        try
        {
            return With(name, value, isLocal: false);
        }
        catch (SqlException e) when (e.State == SqlError.FeatureNotSupported)
        {
            return this;
        }
    }

    private static SqlException CreateInvalidValueError(string name, string value) =>
        SqlError.Of(SqlError.InvalidParameterValue, $"invalid value for parameter \"{name}\": \"{value}\"");

    /// <summary>Matches <c>-c name=value</c> or <c>--name=value</c>. The value may contain backslash escapes.</summary>
    [GeneratedRegex(@"(?:-c\s*|--)([^\s=]+)=((?:\\.|[^\s\\])*)")]
    private static partial Regex Option();

    [GeneratedRegex(@"\\(.)")]
    private static partial Regex Escape();

    [GeneratedRegex(@"^\s*([0-9]{1,12}(?:\.[0-9]+)?)\s*(us|ms|s|min|h|d)?\s*$")]
    private static partial Regex Duration();
}
