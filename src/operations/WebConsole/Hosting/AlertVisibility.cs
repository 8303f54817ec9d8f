using System.Globalization;
using Milena.Operations.Diagnostics;
using Milena.Security;
using Milena.WebConsole.Texts;

namespace Milena.WebConsole.Hosting;

/// <summary>Limits the node's alerts, which it finds with its own permissions, to what a user may describe.</summary>
internal sealed class AlertVisibility(IAuthorizer authorizer, Requester user)
{
    public const string SummaryId = "HiddenAlerts";

    /// <summary>One alert without names replaces the hidden ones, so that the cluster does not look healthy.</summary>
    public HealthReport Filter(HealthReport report)
    {
        // With these permissions, milena doctor shows the brokers' reports.
        if (MayDescribe(Resource.Cluster) && IsAllowed(Operation.DescribeConfigs, Resource.Cluster))
        {
            return report;
        }

        var byVisibility = report.Alerts.ToLookup(IsVisible);
        if (!byVisibility.Contains(false))
        {
            return report;
        }

        var alerts = byVisibility[true].Append(Summarize([.. byVisibility[false]]));
        return report with { Alerts = [.. alerts.OrderByDescending(alert => alert.Finding.Danger)] };
    }

    private static Alert Summarize(List<Alert> hidden)
    {
        var finding = new Finding(
            hidden.Max(alert => alert.Finding.Danger),
            string.Format(CultureInfo.CurrentCulture, AlertTexts.Hidden, hidden.Count),
            AlertTexts.HiddenRemedy);
        return new Alert(SummaryId, finding, hidden.Min(alert => alert.Since));
    }

    private bool IsVisible(Alert alert) => alert.Finding.Subject switch
    {
        { Kind: SubjectKind.Topic, Name: var topic } => MayDescribeAllTopics(alert, topic),
        { Kind: SubjectKind.Group, Name: var group } => MayDescribe(new Resource(ResourceType.Group, group)),
        { Kind: SubjectKind.Connector } => MayDescribe(Resource.Cluster),
        _ => false,
    };

    /// <summary>An alert can list several topics, of which only the first is its subject.</summary>
    private bool MayDescribeAllTopics(Alert alert, string subject)
    {
        // This alert lists its other topics only in its text.
        if (alert.Id == nameof(SilentTier))
        {
            return false;
        }

        var others = alert.Finding.Symptoms.Select(symptom => symptom.Partition?.Topic).OfType<string>();
        return others.Append(subject).Distinct().All(topic => MayDescribe(Resource.Topic(topic)));
    }

    private bool MayDescribe(Resource resource) => IsAllowed(Operation.Describe, resource);

    private bool IsAllowed(Operation operation, Resource resource) =>
        authorizer.IsAllowed(user.Principal, user.Host, operation, resource);
}
