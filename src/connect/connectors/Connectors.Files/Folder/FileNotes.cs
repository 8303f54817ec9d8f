using Milena.Connect.Api;

namespace Milena.Connectors.Files;

/// <summary>Tells in the status what was found out about files: about the newest only, so that the status stays short.</summary>
internal sealed class FileNotes(IPluginContext context)
{
    private const int Most = 10;

    private readonly LinkedList<string> _names = [];
    private (string File, string? Sentences) _last;

    /// <param name="sentences">Null takes the last ones back.</param>
    public void Tell(string file, string? sentences)
    {
        // A file is read several times, and a preview prints each notice that it gets.
        if (_last == (file, sentences))
        {
            return;
        }

        _last = (file, sentences);
        if (_names.Remove(file) && sentences is null)
        {
            context.Tell(file, null);
        }

        if (sentences is null)
        {
            return;
        }

        context.Tell(file, sentences);
        _names.AddLast(file);
        if (_names.Count > Most)
        {
            context.Tell(_names.First!.Value, null);
            _names.RemoveFirst();
        }
    }
}
