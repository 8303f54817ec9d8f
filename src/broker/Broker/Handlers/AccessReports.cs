using Milena.Security;
using Milena.Security.Rules;

namespace Milena.Broker.Handlers;

/// <summary>
/// Writes the <see cref="AccessReport"/>, a <see cref="GroupsReport"/>, and the result of each
/// <see cref="DecisionQuery"/>.
/// </summary>
internal static class AccessReports
{
    private const int MaxDecisions = 16;

    /// <param name="names">The settings that the client has requested.</param>
    public static IEnumerable<(string Name, string Text)> Write(
        BrokerContext broker, IAuthorizer authorizer, List<string> names)
    {
        if (broker.ReportAccess is { } reportAccess && names.Contains(AccessReport.Name))
        {
            yield return (AccessReport.Name, reportAccess().ToString());
        }

        var user = names.Select(GroupsReport.UserOf).OfType<string>().FirstOrDefault();
        if (user is not null && broker.UserGroups is { } directory)
        {
            var report = new GroupsReport(directory.Of(user)) { IsOutdated = directory.IsOutdated };
            yield return (GroupsReport.NameFor(user), report.ToString());
        }

        var queries = names.Distinct().Select(DecisionQuery.FromName).OfType<DecisionQuery>();
        foreach (var query in queries.Take(MaxDecisions))
        {
            yield return (query.Name, query.DecideBy(authorizer));
        }
    }
}
