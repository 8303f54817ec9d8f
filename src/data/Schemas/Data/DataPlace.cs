using System.Globalization;
using System.Text;

namespace Milena.Schemas;

/// <summary>Where in a value the work is: the names and indexes that lead there. It also bounds how deep values nest.</summary>
/// <remarks>Errors are thrown without their place. The codec adds it when it catches them, because the steps then still stand.</remarks>
internal sealed class DataPlace
{
    /// <summary>Code that follows the levels recurses, and JSON writers accept 1,000 of them.</summary>
    public const int MaxDepth = SchemaText.MaxDepth;

    private (string? Name, int Index)[] _steps = new (string?, int)[8];
    private int _depth;

    public void Enter(string name) => Enter(name, -1);

    public void Enter(int index) => Enter(null, index);

    /// <summary>A level that the reader of a message does not see, such as the branch of a union that the JSON does not name.</summary>
    public void EnterUnseen() => Enter(null, -1);

    public void Leave() => _depth--;

    public int Depth => _depth;

    /// <summary>Returns to where <see cref="Depth"/> was taken, after work that ended at its first problem.</summary>
    public void LeaveTo(int depth) => _depth = depth;

    public FormatException Blame(FormatException exception) => new($"{this}: {exception.Message}", exception);

    public override string ToString()
    {
        var text = new StringBuilder();
        foreach (var (name, index) in _steps.AsSpan(0, _depth))
        {
            if (name != null || index >= 0)
            {
                text.Append('/').Append(name ?? index.ToString(CultureInfo.InvariantCulture));
            }
        }

        return text.Length == 0 ? "/" : text.ToString();
    }

    private void Enter(string? name, int index)
    {
        if (_depth == MaxDepth)
        {
            throw new FormatException($"Values are nested more than {MaxDepth} levels deep.");
        }

        if (_depth == _steps.Length)
        {
            Array.Resize(ref _steps, 2 * _depth);
        }

        _steps[_depth++] = (name, index);
    }
}
