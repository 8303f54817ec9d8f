using System.Globalization;
using System.Text;

namespace Milena.Schemas;

/// <summary>
/// Tracks the current location in a value, as a path of names and indexes, and limits the nesting depth.
/// </summary>
/// <remarks>
/// Errors are thrown without a location. An exception skips the calls to <see cref="Leave"/>, so the path still points
/// to the failing value when the codec catches the exception and calls <see cref="WithLocation"/>.
/// </remarks>
internal sealed class DataPath
{
    /// <summary>
    /// The depth is limited because the code is recursive, and because JSON writers accept only 1,000 levels.
    /// </summary>
    public const int MaxDepth = SchemaText.MaxDepth;

    private const int NoIndex = -1;

    private (string? Name, int Index)[] _segments = new (string?, int)[8];
    private int _depth;

    public void Enter(string name) => PushSegment(name, NoIndex);

    public void Enter(int index) => PushSegment(name: null, index);

    /// <summary>
    /// Enters a level that error messages do not show, such as a union branch that the JSON does not name.
    /// </summary>
    public void EnterHiddenLevel() => PushSegment(name: null, NoIndex);

    public void Leave() => _depth--;

    public int Depth => _depth;

    /// <summary>Returns to an earlier <see cref="Depth"/>, after work that stopped at its first problem.</summary>
    public void LeaveTo(int depth) => _depth = depth;

    public FormatException WithLocation(FormatException exception) => new($"{this}: {exception.Message}", exception);

    public override string ToString()
    {
        var text = new StringBuilder();
        foreach (var (name, index) in _segments.AsSpan(0, _depth))
        {
            if (name != null || index >= 0)
            {
                text.Append('/').Append(name ?? index.ToString(CultureInfo.InvariantCulture));
            }
        }

        return text.Length == 0 ? "/" : text.ToString();
    }

    private void PushSegment(string? name, int index)
    {
        if (_depth == MaxDepth)
        {
            throw new FormatException($"Values are nested more than {MaxDepth} levels deep.");
        }

        if (_depth == _segments.Length)
        {
            Array.Resize(ref _segments, 2 * _depth);
        }

        _segments[_depth++] = (name, index);
    }
}
