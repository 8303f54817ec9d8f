using System.Text.RegularExpressions;
using Milena.Host.Modules;
using Milena.Node;
using Milena.Settings;
using static Milena.Operations.Tests.Reference.ReferencePage;

namespace Milena.Operations.Tests.Reference;

/// <summary>
/// Generates the settings reference pages from the broker's tables, the modules' ports and <see cref="NodeSetting"/>.
/// </summary>
internal static partial class SettingPages
{
    private static readonly string[] NodeColumns = ["Setting", "Default", "Description"];

    public static ReferencePage OfNodes()
    {
        var ports = NodeModules.All.SelectMany(module => module.Ports).Select(CreatePortSetting);
        var nodeSettings = NodeSetting.All.Concat(ports)
            .OrderBy(setting => setting.Name, StringComparer.Ordinal)
            .ToList();
        var byHasEffect = Sorted(SettingTable.Broker.All)
            .ToLookup(setting => !SettingsWithoutEffect.Contains(setting.Name));
        string[] columns = ["Setting", "Default", "Values", "Dynamic", "Description"];
        return new ReferencePage("Node and broker settings")
            .Text("""
                A node has [its own settings](#node-settings), and [Kafka's broker settings](#broker-settings), of which some have
                [no effect](#broker-settings-without-effect). [Configuration](../operate/configuration.md) says how to set them.
                [Topics and groups](topic-settings.md) have their own page.
                """)
            .Heading("Node settings")
            .Text(
                "They are read at startup. The most common ones are also options of [`milena start`](commands.md#milena-start).")
            .Table(
                NodeColumns,
                nodeSettings.Where(setting => setting.Name.StartsWith("milena.", StringComparison.Ordinal))
                    .Select(CreateNodeRow))
            .Heading("Broker settings")
            .Text("""
                Each of these has an effect. `milena config set` changes a dynamic one without a restart. `ssl.*`, `sasl.*` and
                `connections.max.reauth.ms` apply to one listener with the prefix `listener.name.NAME.`, with the name in lower case.
                A default in parentheses is Kafka's. Clients see it, except for timeouts, but the value before it applies.
                """)
            .Table(columns, byHasEffect[true].Select(CreateBrokerRow))
            .Heading("Dynamic-only broker settings")
            .Text("These are set with `milena config set`, and never in a node's configuration.")
            .Table(columns, Sorted(DynamicBrokerSettings.RunTimeOnly).Select(CreateBrokerRow))
            .Heading("Broker settings without effect")
            .Text(
                "A node checks their values, and logs that it ignores them. It also ignores connection limits with a listener's prefix.")
            .Table(["Setting", "Default", "Effect"], byHasEffect[false].Select(RowWithoutEffect))
            .Heading("REST proxy settings")
            .Table(
                NodeColumns,
                nodeSettings.Where(setting => setting.Name.StartsWith("kafka.rest.", StringComparison.Ordinal))
                    .Select(CreateNodeRow))
            .Heading("Connect settings")
            .Text("Keys that begin with `connect.` are [the worker's settings](../connect/settings.md).")
            .Heading("SQL settings")
            .Text(
                "Keys that begin with `ksql.` are [the SQL server's settings](../sql/server.md). These also apply to statements:")
            .Table(NodeColumns, nodeSettings.Where(setting => setting.IsOfSql).Select(CreateNodeRow))
            .Heading("Akka settings")
            .Text(
                "Keys that begin with `akka.` override [the node's settings for Akka.NET](../../src/broker/Host/Actors/reference.conf).");
    }

    public static ReferencePage OfTopics() => new ReferencePage("Topic and group settings")
        .Text("""
            `milena config` describes, sets and resets the settings of topics and groups, without a restart. A setting that is not set inherits the
            value of a [broker setting](settings.md#broker-settings). Where there are several, the first one that is set counts.
            """)
        .Heading("Topic settings")
        .Table(["Setting", "Default", "Values", "Inherits", "Description"], CreateInheritingRows(SettingTable.Topic))
        .Heading("Group settings")
        .Table(["Setting", "Default", "Values", "Inherits", "Description"], CreateInheritingRows(SettingTable.Group))
        .Heading("Client metrics settings")
        .Text(
            "These belong to a subscription to [the metrics of clients](../operate/monitoring.md), and are set with `milena config set client-metrics`.")
        .Table(
            ["Setting", "Default", "Values", "Description"],
            Sorted(SettingTable.ClientMetrics.All).Select(setting => new[]
            {
                Code(setting.Name),
                FormatValue(setting.Default),
                FormatValidValues(setting),
                FormatDescription(Describe(SettingTable.ClientMetrics, setting)),
            }));

    private static IEnumerable<SettingDefinition> Sorted(IEnumerable<SettingDefinition> settings) =>
        settings.OrderBy(setting => setting.Name, StringComparer.Ordinal);

    private static NodeSetting CreatePortSetting(ServicePort port) =>
        new(port.Setting, $"{Code($"{port.DefaultAddress}")}{port.DefaultCondition}", $"Where {port.Help}; `none` turns it off.");

    private static string[] CreateNodeRow(NodeSetting setting) =>
        [Code(setting.Name), setting.Default, setting.Description];

    private static string[] CreateBrokerRow(SettingDefinition setting)
    {
        var description = Describe(SettingTable.Broker, setting);
        var reported = setting.Default is null ? "" : $" ({FormatValue(setting.Default)})";
        var @default = description.UnsetValue is { } value ? Code(value) + reported : FormatValue(setting.Default);
        return
        [
            Code(setting.Name),
            @default,
            FormatValidValues(setting),
            DescribeDynamicScope(setting.Name),
            FormatDescription(description),
        ];
    }

    private static string[] RowWithoutEffect(SettingDefinition setting) =>
        [Code(setting.Name), FormatValue(setting.Default), "none"];

    private static IEnumerable<string[]> CreateInheritingRows(SettingTable table) =>
        Sorted(table.All).Select(setting => new[]
        {
            Code(setting.Name),
            FormatValue(setting.Default),
            FormatValidValues(setting),
            string.Join(", ", setting.BrokerSynonyms.Select(Code)),
            FormatDescription(Describe(table, setting)),
        });

    private static SettingDescription Describe(SettingTable table, SettingDefinition setting) =>
        SettingDescriptions.Find(table, setting.Name)
        ?? throw new InvalidOperationException($"Descriptions.table lacks {setting.Name}.");

    private static string DescribeDynamicScope(string name) => name switch
    {
        _ when DynamicBrokerSettings.NeedsListenerPrefix(name) => "per listener",
        _
            when !DynamicBrokerSettings.Contains(name)
                || SettingsWithoutEffect.ExplainAtRunTime(name, isOfOneBroker: false) is not null => "no",
        _ when DynamicBrokerSettings.IsOfOneBroker(name) => "per broker",
        _
            when DynamicBrokerSettings.IsOfAllBrokers(name)
                || SettingsWithoutEffect.ExplainAtRunTime(name, isOfOneBroker: true) is not null =>
            "for all brokers",
        _ => "yes",
    };

    private static string FormatValue(string? value) => string.IsNullOrEmpty(value) ? "" : Code(value);

    private static string FormatValidValues(SettingDefinition setting)
    {
        var type = setting.Type.ToString().ToLowerInvariant();
        if (setting.Valid.Split(' ') is ["in" or "in-any-case", var members])
        {
            return (setting.Type == SettingType.List ? "list of " : "")
                + string.Join(", ", members.Split(',').Select(Code));
        }

        return setting.Valid.Split("..") switch
        {
            ["gzip-level"] => $"{type}, -1 or 1 to 9",
            [var min, ""] => $"{type} ≥ {min}",
            [var min, var max] => $"{type}, {min} to {max}",
            _ => type,
        };
    }

    /// <summary>
    /// Formats the identifiers in a description as Markdown code. Descriptions are stored as plain text, because
    /// clients receive them too.
    /// </summary>
    /// <remarks>Split returns the captured identifiers at the odd indexes.</remarks>
    private static string FormatDescription(SettingDescription description) => string.Concat(
        Name().Split(description.Text).Select((part, index) => index % 2 == 1 ? Code(part) : Escape(part)));

    // Matches a dotted name with an optional =value, a name that starts with __, or a ${placeholder}.
    [GeneratedRegex(@"(\b[a-z]+(?:\.[A-Za-z][\w-]*)+(?:=\w+)?|\b__\w+|\$\{[^}]*\})")]
    private static partial Regex Name();
}
