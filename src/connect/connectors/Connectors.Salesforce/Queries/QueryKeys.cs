using Milena.Connect.Common;

namespace Milena.Connectors.Salesforce;

/// <summary>The settings of the source that polls with SOQL queries.</summary>
internal static class QueryKeys
{
    public const string Since = "salesforce.since";
    public const string Fields = "salesforce.fields";
    public const string Condition = "salesforce.condition";
    public const string Deleted = "salesforce.deleted";
    public const string Delay = "salesforce.delay.ms";
    public const string PollIntervalMs = "poll.interval.ms";

    public static ConfigDefinition Definition() =>
    [
        .. SalesforceKeys.Connection(),
        .. SalesforceKeys.Topics(),
        new(SalesforceKeys.Object, ConfigType.String, "The type of the records: Lead, Invoice__c.")
        {
            IsRequired = true, Importance = ConfigImportance.High, Group = "Records", FindProblem = FindNameProblem
        },
        new(Fields, ConfigType.List, "The fields. Left out, all that the user may see.")
        {
            Default = "",
            Group = "Records",
        },
        new(Condition, ConfigType.String, "A condition for the records, in SOQL: Status = 'Open'.")
        {
            Group = "Records",
        },
        new(Deleted, ConfigType.Boolean, "Whether deleted records come as well, with the event type deleted.")
        {
            Default = "true", Group = "Records"
        },
        new(Since, ConfigType.String, "Changes since that day are read at first: 2026-01-31. Left out, all records.")
        {
            Group = "Records", Importance = ConfigImportance.High,
            FindProblem = value => DateOnly.TryParseExact((string)value, "yyyy-MM-dd", out _)
                ? null
                : "It must be a day such as 2026-01-31",
        },
        new(Delay, ConfigType.Long, "How old a change must be before it is read, so that transactions that began earlier have ended.")
        {
            Default = "5000", Group = "Records", FindProblem = ConfigChecks.AtLeast(0)
        },
        new(PollIntervalMs, ConfigType.Long, "How often new records are asked for.")
        {
            Default = "10000",
            Group = "Records",
            Importance = ConfigImportance.High,
            FindProblem = ConfigChecks.AtLeast(0)
        },
    ];

    public static string? FindNameProblem(object value)
    {
        var name = (string)value;
        var isValid = name.Length > 0 && name.All(letter => char.IsAsciiLetterOrDigit(letter) || letter == '_');
        return isValid ? null : "It must be a name such as Lead or Invoice__c";
    }
}
