using Milena.Model;

namespace Milena.Operations.Diagnostics;

/// <summary>Finds connectors that have reported lost or changed data.</summary>
internal sealed class LossyConnectors : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) => facts.Connectors.Items.Select(Of).OfType<Finding>();

    /// <returns>Null if the connector has reported nothing.</returns>
    public static Finding? Of(ConnectorFacts connector)
    {
        if (connector.DataLoss is null)
        {
            return null;
        }

        return new Finding(
            Danger.Warning,
            $"The connector {connector.Name} may have lost or changed data. It reports on {connector.DataLoss}",
            "Fix the cause and restart the connector, or add the quoted subject to its setting "
                + $"{DataLossNotes.AcceptedSetting}. "
                + $"To see all its reports: milena connect status {Checks.QuoteForShell(connector.Name)}")
        {
            About = $"connector {connector.Name}",
            Subject = new Subject(SubjectKind.Connector, connector.Name),
        };
    }
}
