using System.Globalization;

namespace Milena.Connectors.Files;

/// <summary>A fictional person. The same number always gives the same person, so that topics can be joined.</summary>
internal sealed record Person(int Number, string FirstName, string LastName, string Gender)
{
    private static readonly (string Name, string Gender)[] FirstNames =
    [
        ("Amina", "Female"), ("Bruno", "Male"), ("Chiara", "Female"), ("Dmitri", "Male"), ("Elif", "Female"),
        ("Farid", "Male"), ("Greta", "Female"),
        ("Hugo", "Male"), ("Ingrid", "Female"), ("Jonas", "Male"),
        ("Keiko", "Female"), ("Luca", "Male"), ("Marta", "Female"), ("Nikhil", "Male"), ("Olga", "Female"),
        ("Pavel", "Male"), ("Rosa", "Female"),
        ("Samir", "Male"), ("Tove", "Female"), ("Victor", "Male"),
        ("Wanda", "Female"), ("Xavier", "Male"), ("Yara", "Female"), ("Zoltan", "Male"),
    ];

    private static readonly string[] LastNames =
    [
        "Abebe", "Bergström", "Costa", "Dahl", "Eriksen", "Fischer", "Garcia", "Horvat", "Ivanova", "Jansen",
        "Kowalski", "Lindqvist", "Moreau",
        "Nakamura", "Okafor", "Petrov", "Quispe", "Rossi", "Silva", "Tanaka",
        "Usman", "Vogel", "Weber", "Yilmaz", "Zhang",
    ];

    public static readonly (string City, string State, string Zip)[] Places =
    [
        ("Duluth", "MN", "55802"),
        ("Tucson", "AZ", "85701"),
        ("Savannah", "GA", "31401"),
        ("Portland", "OR", "97201"),
        ("Denver", "CO", "80202"),
        ("Boston", "MA", "02108"),
        ("Seattle", "WA", "98101"),
    ];

    public string FullName => $"{FirstName} {LastName}";

    public string Email =>
        $"{FirstName}.{LastName}{Number.ToString(CultureInfo.InvariantCulture)}@example.com".ToLowerInvariant()
            .Replace('ö', 'o');

    public static Person Of(int number)
    {
        var (first, gender) = FirstNames[number % FirstNames.Length];
        return new Person(number, first, LastNames[number % LastNames.Length], gender);
    }

    /// <summary>A random generator for further attributes of this person.</summary>
    public Random Traits() => new(Number);
}
