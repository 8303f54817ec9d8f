namespace Milena.Connectors.Changes;

/// <summary>
/// Raises an alert while a table that <see cref="TableSync"/> has followed is gone. Its rows stay in the topic, because
/// a migration may be about to rename another table to its name.
/// </summary>
internal sealed class MissingTables
{
    private const string Subject = "missing tables";

    private readonly HashSet<string> _seenNames = [];
    private string? _reportedSentence;

    public void Report(IReadOnlyList<ListedTable> listed, IPluginContext context)
    {
        var listedNames = listed.Select(table => $"{table}").ToList();
        _seenNames.UnionWith(listedNames);
        var missingNames = _seenNames.Except(listedNames).ToList();
        string? sentence = null;
        if (missingNames.Count > 0)
        {
            sentence = "Tables were dropped, renamed or unpublished, and their topics keep their last rows. "
                + $"Tables: {new NameList().Add(missingNames)}.";
        }

        if (sentence != _reportedSentence)
        {
            context.ReportDataLoss(Subject, sentence);
            _reportedSentence = sentence;
        }
    }
}
