using Microsoft.Extensions.Logging;
using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>
/// Reports notices about files in the task's status. Only the newest files are kept, so that the status stays short.
/// </summary>
internal sealed class FileNotes(IPluginContext context)
{
    private const int MaxNotes = 10;

    private readonly LinkedList<string> _names = [];
    private (string File, string? Sentences) _last;

    public ILogger Logger => context.Logger;

    public void ReportDropped(string position, string cause) => context.ReportDropped(position, cause);

    /// <param name="sentences">Null removes the file's notice.</param>
    public void Report(string file, string? sentences)
    {
        // Do not repeat a notice: a file is read several times, and a preview prints every notice that it gets.
        if (_last == (file, sentences))
        {
            return;
        }

        _last = (file, sentences);
        _names.Remove(file);
        // Forward a null even if this instance has no notice for the file, to clear a notice from an earlier task run.
        context.ReportStatus(file, sentences);
        if (sentences is null)
        {
            return;
        }

        _names.AddLast(file);
        if (_names.Count > MaxNotes)
        {
            context.ReportStatus(_names.First!.Value, null);
            _names.RemoveFirst();
        }
    }
}
