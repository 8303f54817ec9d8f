namespace Milena.Connectors.Files;

/// <summary>
/// What a task remembers about the files in its folder, so that it does not open unchanged files again.
/// </summary>
/// <remarks>Times of type long are monotonic timestamps.</remarks>
internal sealed class FileStates
{
    private readonly Dictionary<string, State> _states = [];

    /// <summary>Whether there may be something new in a file.</summary>
    public bool MayRead(FoundFile file, long now)
    {
        if (!_states.TryGetValue(file.Name, out var state))
        {
            return true;
        }

        var hasChanged = state.Length != file.Length || state.Modified != file.Modified;
        return hasChanged || now >= state.Until;
    }

    /// <summary>How far this task has read the file; null if it has not begun.</summary>
    public FileOffset? FindOffset(string name) => _states.GetValueOrDefault(name)?.Place;

    /// <summary>Skips the file until it changes.</summary>
    public void Finish(FoundFile file, FileOffset? offset) =>
        _states[file.Name] = new State(file.Length, file.Modified, long.MaxValue, offset);

    /// <summary>Skips the file until it changes, or until the given timestamp.</summary>
    public void Postpone(FoundFile file, FileOffset? offset, long until) =>
        _states[file.Name] = new State(file.Length, file.Modified, until, offset);

    public void Forget(string name) => _states.Remove(name);

    /// <summary>Forgets the files that are gone.</summary>
    public void RetainOnly(IReadOnlyList<FoundFile> files)
    {
        if (_states.Count > 0)
        {
            var names = files.Select(file => file.Name).ToHashSet();
            foreach (var gone in _states.Keys.Where(name => !names.Contains(name)).ToList())
            {
                _states.Remove(gone);
            }
        }
    }

    /// <param name="Until">When to open the file again even if it has not changed.</param>
    private sealed record State(long Length, DateTime Modified, long Until, FileOffset? Place);
}
