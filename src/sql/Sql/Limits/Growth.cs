namespace Milena.Sql.Limits;

/// <summary>What a function may allocate, as a multiple of the size of its arguments.</summary>
/// <remarks>
/// A function whose result can be larger than any such multiple also calls <see cref="CallGuard.Reserve"/>.
/// </remarks>
internal enum Growth
{
    /// <summary>It only reads its arguments, so they are not measured.</summary>
    None = 0,

    /// <summary>It copies its arguments.</summary>
    Copy = 2,

    /// <summary>The default: it converts or escapes its arguments in a few passes.</summary>
    Usual = 12,

    /// <summary>It can make an object for each character.</summary>
    PerCharacter = 32,

    /// <summary>It parses a pattern or literal, with several objects for each character.</summary>
    Parsing = 256,
}
