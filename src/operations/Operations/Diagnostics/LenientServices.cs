namespace Milena.Operations.Diagnostics;

/// <summary>Finds secured nodes whose services lack the settings that <c>milena secure init</c> gives them.</summary>
internal sealed class LenientServices : ICheck
{
    public IEnumerable<Finding> Check(Facts facts) =>
        from broker in facts.Brokers
        where broker.Report is { LenientSettings.Count: > 0 }
        group $"{broker.Id}" by FormatOptions(broker.Report!.LenientSettings) into brokers
        select new Finding(
            Danger.Warning,
            $"The services of these brokers let users get past ACLs or encryption: {Checks.Names([.. brokers])}.",
            $"See what that would stop (docs/operate/acls.md), and restart them with: {brokers.Key}");

    private static string FormatOptions(IEnumerable<string> keys) =>
        string.Join(' ', keys.Select(key => $"--set {key}=true"));
}
