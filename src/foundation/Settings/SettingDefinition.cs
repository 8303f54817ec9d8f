using System.Globalization;
using System.Xml;

namespace Milena.Settings;

/// <summary>Kafka's types of setting; the numbers are those of DescribeConfigs v3 (KIP-569).</summary>
public enum SettingType : byte
{
    Boolean = 1,
    String = 2,
    Int = 3,
    Short = 4,
    Long = 5,
    Double = 6,
    List = 7,
    Class = 8,
    Password = 9,
}

/// <summary>One Kafka setting: its name, type, default, and which values it takes.</summary>
/// <param name="Default">The default value, as text; null if there is none.</param>
/// <param name="Valid">
/// The validation rule: <c>min..max</c>, <c>in a,b</c>, <c>in-any-case a,b</c>, a named rule, or empty for none.
/// </param>
/// <param name="BrokerSynonyms">
/// For a topic setting, the broker settings that provide its default, in order of precedence.
/// </param>
public sealed record SettingDefinition(
    string Name, SettingType Type, string? Default, string Valid, IReadOnlyList<string> BrokerSynonyms)
{
    public bool IsSensitive => Type == SettingType.Password;

    /// <summary>
    /// Whether Kafka's own table lacks the setting: it belongs to Kafka's authorizer, Confluent, Milena, or a later
    /// Kafka version.
    /// </summary>
    public bool IsBeyondKafka =>
        Name.StartsWith("confluent.", StringComparison.Ordinal) || Name.StartsWith("milena.", StringComparison.Ordinal)
            || Name.StartsWith("errors.deadletterqueue.", StringComparison.Ordinal)
            || Name.StartsWith("ldap.", StringComparison.Ordinal)
            || Name is "share.ordering" or "share.release.backoff.ms" or "share.release.backoff.max.ms"
                or "super.users" or "allow.everyone.if.no.acl.found";

    /// <returns>Null when the value is acceptable, else one sentence that says what is wrong.</returns>
    public string? Check(string? value)
    {
        if (value is null)
        {
            return $"Null value not supported for {Name}.";
        }

        return Type switch
        {
            SettingType.Boolean =>
                bool.TryParse(value, out _) ? null : DescribeInvalidValue(value, "expected true or false"),
            SettingType.Short => CheckNumber(value, short.MinValue, short.MaxValue),
            SettingType.Int => CheckNumber(value, int.MinValue, int.MaxValue),
            SettingType.Long => CheckNumber(value, long.MinValue, long.MaxValue),
            SettingType.Double => CheckDouble(value),
            SettingType.List => SplitList(value).Select(CheckMember).FirstOrDefault(error => error is not null),
            _ => CheckMember(value),
        };
    }

    /// <summary>
    /// The canonical spelling in which Kafka reports a value that has passed <see cref="Check"/>. Doubles stay as
    /// written.
    /// </summary>
    public string Spell(string value) => Type switch
    {
        SettingType.Boolean => bool.Parse(value) ? "true" : "false",
        SettingType.Short or SettingType.Int or SettingType.Long =>
            long.Parse(value, CultureInfo.InvariantCulture).ToString(CultureInfo.InvariantCulture),
        SettingType.List => string.Join(',', SplitList(value)),
        _ => value,
    };

    /// <summary>
    /// Converts a valid value to its form in the metadata log. Booleans and integers are normalized; lists are
    /// unchanged.
    /// </summary>
    public string ToStored(string value) => Type == SettingType.List ? value : Spell(value);

    /// <summary>The members of a list setting, trimmed; an empty text is an empty list.</summary>
    public static string[] SplitList(string value) =>
        value.Split(',', StringSplitOptions.TrimEntries | StringSplitOptions.RemoveEmptyEntries);

    private string? CheckNumber(string value, long min, long max)
    {
        if (!long.TryParse(value.Trim(), NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var number)
            || number < min
            || number > max)
        {
            return DescribeInvalidValue(value, $"not a number of type {Type.ToString().ToUpperInvariant()}");
        }

        if (Valid == "gzip-level")
        {
            return number is -1 or (>= 1 and <= 9)
                ? null
                : DescribeInvalidValue(value, "value must be -1 or from 1 to 9");
        }

        return CheckRange(value, number);
    }

    private string? CheckDouble(string value)
    {
        if (!double.TryParse(value.Trim(), NumberStyles.Float, CultureInfo.InvariantCulture, out var number))
        {
            return DescribeInvalidValue(value, "not a number of type DOUBLE");
        }

        return CheckRange(value, number);
    }

    private string? CheckRange(string value, double number)
    {
        var dots = Valid.IndexOf("..", StringComparison.Ordinal);
        if (dots < 0)
        {
            return null;
        }

        var minText = Valid[..dots];
        // The comparison is negated so that NaN is rejected too.
        if (ParseBound(minText) is { } min && !(number >= min))
        {
            return DescribeInvalidValue(value, $"value must be at least {minText}");
        }

        var maxText = Valid[(dots + 2)..];
        if (ParseBound(maxText) is { } max && number > max)
        {
            return DescribeInvalidValue(value, $"value must be no more than {maxText}");
        }

        return null;
    }

    private string? CheckMember(string value)
    {
        var parts = Valid.Split(' ', 2);
        var rule = parts[0];
        var members = parts.Length > 1 ? parts[1].Split(',') : [];
        return rule switch
        {
            "in" when !members.Contains(value) =>
                DescribeInvalidValue(value, $"string must be one of: {string.Join(", ", members)}"),
            "in-any-case" when !members.Contains(value, StringComparer.OrdinalIgnoreCase) =>
                DescribeInvalidValue(value, $"string must be one of: {string.Join(", ", members)}"),
            "nonempty" when value.Length == 0 => DescribeInvalidValue(value, "string must be non-empty"),
            "offset-reset" when !IsOffsetReset(value) =>
                DescribeInvalidValue(
                    value,
                    "must be latest, earliest, or by_duration: with a duration of ISO 8601, such as by_duration:PT1H"),
            "throttled-replicas" when !IsThrottledReplica(value) =>
                DescribeInvalidValue(value, "must be * or a list of partition:broker pairs"),
            _ => null,
        };
    }

    private static bool IsOffsetReset(string value)
    {
        const string ByDuration = "by_duration:";
        if (value is "latest" or "earliest")
        {
            return true;
        }

        if (!value.StartsWith(ByDuration, StringComparison.Ordinal))
        {
            return false;
        }

        try
        {
            return XmlConvert.ToTimeSpan(value[ByDuration.Length..]) >= TimeSpan.Zero;
        }
        catch (Exception e) when (e is FormatException or OverflowException)
        {
            return false;
        }
    }

    private static bool IsThrottledReplica(string value) => value.Split(':') switch
    {
        ["*"] => true,
        [var partition, var broker] => int.TryParse(partition, out _) && int.TryParse(broker, out _),
        _ => false,
    };

    private static double? ParseBound(string text) =>
        text.Length == 0 ? null : double.Parse(text, CultureInfo.InvariantCulture);

    private string DescribeInvalidValue(string value, string reason)
    {
        var displayValue = IsSensitive ? "[hidden]" : value;
        return $"Invalid value {displayValue} for configuration {Name}: {reason}";
    }
}
