namespace Milena.Operations.Diagnostics;

/// <summary>Prepares findings for readers that have not logged in.</summary>
public static class PublicFindings
{
    /// <summary>Leaves out the texts about a connector or a query, whose errors may quote a record.</summary>
    /// <param name="id">The id of the finding's alert.</param>
    public static Finding WithoutRecords(this Finding finding, string id)
    {
        if (finding.Subject?.Kind is not (SubjectKind.Connector or SubjectKind.Query))
        {
            return finding;
        }

        return finding with { Problem = $"{id}.", Remedy = "The details need a login: milena doctor" };
    }
}
