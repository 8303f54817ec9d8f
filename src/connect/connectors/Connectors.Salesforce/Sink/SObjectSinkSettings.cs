namespace Milena.Connectors.Salesforce;

internal enum SObjectOperation
{
    Insert,
    Update,
    Upsert,
    Delete,
}

/// <summary>The settings of the sink.</summary>
/// <param name="Operation">The operation for all records, or null if each record's event type determines it.</param>
/// <param name="ExternalId">The field by which records are found; null for Salesforce's own id.</param>
internal sealed record SObjectSinkSettings(
    string Object,
    SObjectOperation? Operation,
    string? ExternalId,
    IReadOnlyCollection<string> Ignored,
    bool IgnoresReferences,
    string OnErrors)
{
    public const string OperationKey = "salesforce.sink.object.operation";
    public const string OverrideKey = "override.event.type";
    public const string UsesExternalIdKey = "salesforce.use.custom.id.field";
    public const string ExternalIdKey = "salesforce.custom.id.field.name";
    public const string IgnoredKey = "salesforce.ignore.fields";
    public const string IgnoresReferencesKey = "salesforce.ignore.reference.fields";
    public const string OnErrorsKey = "behavior.on.api.errors";

    public static ConfigDefinition Definition() =>
    [
        .. SalesforceKeys.Connection(),
        new(SalesforceKeys.Object, ConfigType.String, "The type of the records: Lead, Invoice__c.")
        {
            IsRequired = true,
            Importance = ConfigImportance.High,
            Group = "Records",
            FindProblem = QueryKeys.FindNameProblem
        },
        new(OperationKey, ConfigType.String, "What is done with records that do not say it in the field _EventType.")
        {
            Default = "insert",
            Importance = ConfigImportance.High,
            Group = "Records",
            AllowedValues = ["insert", "update", "upsert", "delete"]
        },
        new(OverrideKey, ConfigType.Boolean, "Whether that is done with all records, whatever they say.")
        {
            Default = "false",
            Group = "Records",
        },
        new(UsesExternalIdKey, ConfigType.Boolean, "Whether records are found by a field of your own, and not by Salesforce's id.")
        {
            Default = "false", Group = "Records"
        },
        new(ExternalIdKey, ConfigType.String, "That field. It must be marked as an external id at Salesforce.")
        {
            Group = "Records", FindProblem = QueryKeys.FindNameProblem
        },
        new(IgnoredKey, ConfigType.List, "Fields that are not written.") { Default = "", Group = "Records" },
        new(IgnoresReferencesKey, ConfigType.Boolean, "Whether fields with ids of other records are not written.")
        {
            Default = "false", Group = "Records"
        },
        new(
            OnErrorsKey, ConfigType.String,
            "What becomes of records that Salesforce refuses: errors.tolerance decides (fail), or they are logged or passed over.")
        {
            Default = "fail",
            Group = "Records",
            Importance = ConfigImportance.Low,
            AllowedValues = ["fail", "log", "ignore"]
        },
    ];

    /// <exception cref="ConfigException">Settings do not fit together.</exception>
    public static SObjectSinkSettings From(ConfigValues config)
    {
        var operation = Enum.Parse<SObjectOperation>(config.GetString(OperationKey), ignoreCase: true);
        var externalId = config.GetBoolean(UsesExternalIdKey) ? config.GetString(ExternalIdKey) : null;
        if (operation == SObjectOperation.Upsert && externalId is null)
        {
            throw new ConfigException(
                "Salesforce finds records for an upsert by an external id: "
                + $"{OperationKey}=upsert needs {UsesExternalIdKey}=true and {ExternalIdKey}.");
        }

        return new SObjectSinkSettings(
            Object: config.GetString(SalesforceKeys.Object),
            Operation: config.GetBoolean(OverrideKey) ? operation : null,
            ExternalId: externalId,
            Ignored: [.. config.GetList(IgnoredKey).Where(text => text.Length > 0)],
            IgnoresReferences: config.GetBoolean(IgnoresReferencesKey),
            OnErrors: config.GetString(OnErrorsKey).ToLowerInvariant())
        {
            Otherwise = operation,
        };
    }

    /// <summary>The default operation, for records that have no event type.</summary>
    public SObjectOperation Otherwise { get; private init; }
}
