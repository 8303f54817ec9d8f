namespace Milena.Sql.Limits;

/// <summary>What a function may allocate, as a multiple of the size of its arguments.</summary>
/// <remarks>
/// A function whose result can be larger than any such multiple also calls <see cref="CallGuard.Reserve"/>.
/// </remarks>
internal enum Growth
{
    /// <summary>The function only reads its arguments, so their size is not measured.</summary>
    None = 0,

    /// <summary>The function copies its arguments.</summary>
    Copy = 2,

    /// <summary>The default: the function converts or escapes its arguments in a few passes.</summary>
    Usual = 12,

    /// <summary>The function may allocate an object per character.</summary>
    PerCharacter = 32,

    /// <summary>The function parses a pattern or literal, allocating several objects per character.</summary>
    Parsing = 256,
}
