using System.Text.RegularExpressions;

namespace Milena.Sql.Postgres.Catalogs;

/// <summary>
/// Implements the type <c>aclitem</c>. A value is stored as text, <c>grantee=letters/grantor</c>, in which each letter
/// is a privilege. An empty grantee means PUBLIC.
/// </summary>
internal static partial class AclItems
{
    /// <summary>The one-letter code of each entry in <see cref="Privileges"/>, in the same order.</summary>
    private const string Letters = "arwdDxtXUCTcsA";

    public static IReadOnlyList<string> Privileges { get; } =
    [
        "INSERT", "SELECT", "UPDATE", "DELETE", "TRUNCATE", "REFERENCES", "TRIGGER", "EXECUTE", "USAGE", "CREATE",
        "TEMPORARY", "CONNECT", "SET",
        "ALTER SYSTEM",
    ];

    /// <param name="define">Registers a function, given its SQL signature and its implementation.</param>
    public static void AddTo(Action<string, Func<PgCatalog, object?[], object?>> define)
    {
        define("acldefault(char, oid) aclitem[]", (catalog, a) => GetDefaultAcl(catalog, (string)a[0]!, (long)a[1]!));
        define("makeaclitem(oid, oid, text, bool) aclitem", (catalog, a) =>
        {
            var granted = ((string)a[2]!).Split(',').Select(NormalizePrivilege).ToList();
            var grantOption = (bool)a[3]! ? "*" : "";
            var letters = Letters
                .Where((_, index) => granted.Contains(Privileges[index]))
                .Select(letter => $"{letter}{grantOption}");
            return Format(catalog, grantee: (long)a[0]!, string.Concat(letters), grantor: (long)a[1]!);
        });
        define(
            "aclexplode(aclitem[]) setof grantor:oid grantee:oid privilege_type:text is_grantable:bool", (catalog, a) =>
                ((List<object?>)a[0]!).OfType<string>().SelectMany(item => ExplodeItem(catalog, item)).ToList());
    }

    /// <param name="grantee">0 for PUBLIC.</param>
    public static string Format(PgCatalog catalog, long grantee, string letters, long grantor)
    {
        var granteeName = grantee == 0 ? "" : catalog.NameOf(PgTypes.RegRole, grantee);
        return $"{granteeName}={letters}/{catalog.NameOf(PgTypes.RegRole, grantor)}";
    }

    /// <summary>Converts a privilege name to the spelling used in <see cref="Privileges"/>.</summary>
    /// <exception cref="SqlException">There is no such privilege.</exception>
    public static string NormalizePrivilege(string privilege)
    {
        var name = privilege.Trim().ToUpperInvariant();
        if (name == "TEMP")
        {
            return "TEMPORARY";
        }

        if (!Privileges.Contains(name))
        {
            throw SqlError.Of(SqlError.InvalidParameterValue, $"no privilege has the name \"{name}\"");
        }

        return name;
    }

    /// <summary>The privileges that apply to an object whose ACL is null.</summary>
    private static List<object?> GetDefaultAcl(PgCatalog catalog, string kind, long owner)
    {
        var (publicPrivileges, ownerPrivileges) = kind switch
        {
            "c" => ("", ""), // column
            "r" => ("", "arwdDxt"), // relation
            "s" => ("", "rwU"), // sequence
            "d" => ("Tc", "CTc"), // database
            "f" => ("X", "X"), // function
            "l" or "T" => ("U", "U"), // language, type
            "L" => ("", "rw"), // large object
            "n" => ("", "UC"), // schema
            "p" => ("", "sA"), // parameter
            "t" => ("", "C"), // tablespace
            "F" or "S" => ("", "U"), // foreign data wrapper, foreign server
            _ => throw SqlError.Of(SqlError.InvalidParameterValue, $"no kind of object has the letter \"{kind}\""),
        };
        (long Role, string Letters)[] rights = [(0, publicPrivileges), (owner, ownerPrivileges)];
        return
        [
            .. rights.Where(right => right.Letters.Length > 0)
                .Select(right => Format(catalog, right.Role, right.Letters, owner)),
        ];
    }

    private static IEnumerable<object?> ExplodeItem(PgCatalog catalog, string item)
    {
        if (Item().Match(item) is not { Success: true } match)
        {
            throw PgText.CreateInvalidInputError(item, PgTypes.AclItem);
        }

        var parts = match.Groups;
        var grantee = parts["grantee"].Length == 0 ? 0 : catalog.OidOf(PgTypes.RegRole, parts["grantee"].Value);
        var grantor = catalog.OidOf(PgTypes.RegRole, parts["grantor"].Value);
        var letters = parts["letters"].Value;
        return Letters.Zip(Privileges, (letter, name) => (Letter: letter, Name: name))
            .Where(privilege => letters.Contains(privilege.Letter, StringComparison.Ordinal))
            .Select(object? (privilege) =>
            {
                var isGrantable = letters.Contains($"{privilege.Letter}*", StringComparison.Ordinal);
                return new object?[] { grantor, grantee, privilege.Name, isGrantable };
            });
    }

    [GeneratedRegex($"""^(?<grantee>"(?:[^"]|"")*"|[^="]*)=(?<letters>[{Letters}*]*)/(?<grantor>.+)$""")]
    private static partial Regex Item();
}
