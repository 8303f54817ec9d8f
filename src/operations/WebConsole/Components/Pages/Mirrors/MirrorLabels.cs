using Milena.Operations.Mirrors;
using Milena.WebConsole.Components.Shared;
using Milena.WebConsole.Texts;
using MudBlazor;

namespace Milena.WebConsole.Components.Pages.Mirrors;

internal static class MirrorLabels
{
    public static string AddressOf(string mirror) => $"mirrors?name={Uri.EscapeDataString(mirror)}";

    public static string Describe(MirrorHealth health) => health switch
    {
        MirrorHealth.InStep => MirrorTexts.InSync,
        MirrorHealth.Switched => MirrorTexts.CutoverDone,
        MirrorHealth.Returning => MirrorTexts.InFailback,
        MirrorHealth.Switching => MirrorTexts.InCutover,
        MirrorHealth.Behind => MirrorTexts.Lagging,
        MirrorHealth.Paused => MirrorTexts.Paused,
        MirrorHealth.Failing => MirrorTexts.Failing,
        _ => MirrorTexts.Unknown,
    };

    public static Color ColorOf(MirrorHealth health) => health switch
    {
        MirrorHealth.Failing => Color.Error,
        MirrorHealth.Behind or MirrorHealth.Unknown => Color.Warning,
        _ => Color.Default,
    };

    /// <summary>Formats the lag. An unknown lag is never shown as zero.</summary>
    public static string RecordsOf(MirrorTopicStatus topic) =>
        topic.RecordsBehind is { } records ? Amounts.Count(records) : DescribeMissingLag(topic);

    /// <inheritdoc cref="RecordsOf"/>
    public static string TimeOf(MirrorTopicStatus topic) => topic.SinceInStep() switch
    {
        null => DescribeMissingLag(topic),
        { TotalSeconds: < 1 } => MirrorTexts.BelowSecond,
        { } time => Amounts.Duration(time),
    };

    private static string DescribeMissingLag(MirrorTopicStatus topic) =>
        topic.IsFromSource() ? MirrorTexts.NotKnown : "–";
}
