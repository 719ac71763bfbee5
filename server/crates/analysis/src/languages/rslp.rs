//! Stemmers of Galician and Portuguese that work in steps, as V. Orengo and C. Huyck described it
//! for Portuguese ("RSLP").

use super::endings::{back, cut_one};
use super::steps::Step;
use std::sync::LazyLock;

/// Galician, plurals only.
pub(super) fn minimal_galician(word: &mut Vec<char>) {
    if back(word, 1) == 's' {
        GALICIAN_PLURAL.apply(word);
    }
}

/// Galician, in any of its spellings.
pub(super) fn galician(word: &mut Vec<char>) {
    minimal_galician(word);
    GALICIAN_SPELLING.apply(word);
    cut_one(word, &["mente"], 4);
    while GALICIAN_SIZE.apply(word) {}
    GALICIAN_ENDINGS.apply(word);
    GALICIAN_VOWEL.apply(word);
    for letter in word.iter_mut() {
        *letter = match *letter {
            'á' => 'a',
            'é' | 'ê' => 'e',
            'í' => 'i',
            'ó' => 'o',
            'ú' => 'u',
            other => other,
        };
    }
}

/// Portuguese, plurals only.
pub(super) fn minimal_portuguese(word: &mut Vec<char>) {
    if back(word, 1) == 's' {
        PORTUGUESE_PLURAL.apply(word);
    }
}

/// Portuguese.
pub(super) fn portuguese_rslp(word: &mut Vec<char>) {
    minimal_portuguese(word);
    cut_one(word, &["mente"], 4);
    PORTUGUESE_FEMININE.apply(word);
    PORTUGUESE_SIZE.apply(word);
    if !PORTUGUESE_ENDINGS.apply(word) {
        PORTUGUESE_VOWEL.apply(word);
    }
    for letter in word.iter_mut() {
        *letter = match *letter {
            'ç' => 'c',
            'ñ' => 'n',
            other => super::light_romance::plain(other),
        };
    }
}

/// Galician plurals.
static GALICIAN_PLURAL: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[
            (1, "ães>ão ns>n ás>al"),
            (
                2,
                "s ces>z les>l ses>s zes>z is>il ais>al eis>el ois>ol áis>al éis>el óis>ol ís>il",
            ),
            (3, "res>r ises>z ões>ón ós>ón"),
        ],
        &[
            (
                "s",
                "mais menos luns martes xoves óculos férias aliás lápis país escocés barcelonés francés",
            ),
            ("les", "ingles"),
            ("res", "mércores venres londres"),
            ("ães", "mães"),
            ("is", "país pais"),
            ("ais", "mais cais pais ademais"),
            ("ns", "luns"),
            ("ás", "más"),
            ("ís", "país"),
        ],
    )
});

/// Converts Portuguese-style spellings of Galician to the official spelling.
static GALICIAN_SPELLING: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[
            (
                1,
                "nha>ña agem>axe om>ón çom>ción ao>án lho>llo nho>ño au>án",
            ),
            (
                2,
                "ância>ancia ência>encia ável>ábel ível>íbel m>n lhar>llar nhar>ñar lher>ller lhor>llor nhor>ñor",
            ),
            (3, "ária>aria ário>ario"),
            (4, "aça>aza uça>uza aço>azo"),
            (5, "íssima>ísima íssimo>ísimo"),
        ],
        &[],
    )
});

/// Galician augmentatives and diminutives.
static GALICIAN_SIZE: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[
            (2, "ana"),
            (
                3,
                "ica cha ella ola ísima arra eta ita ota exa uxa aza iña>a oide ete ote án ico cho ello olo ísimo ito exo uxo iño>o",
            ),
            (4, "alla uco elo allo azo"),
        ],
        &[
            ("ica", "física"),
            ("ella", "botella"),
            ("eta", "planeta"),
            ("ete", "-ilete -dete -pete"),
            ("ote", "-rrote -scote"),
            ("allo", "traballo"),
            ("ello", "escaravello consello concello espello"),
            ("iño", "camiño"),
        ],
    )
});

/// Endings of Galician nouns and verbs.
static GALICIAN_ENDINGS: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[
            (
                1,
                "ia acia eria era iava ía ería ede ide erde iche ere ese este i erei êrei íei eron endo êramo íamo eremo ermo er eu erá",
            ),
            (
                2,
                "aba aria ara ava aría ade abade ásede arde irde ache able ible are ase asse aste ai arei árei ávei ábel íbel an aban en \
                aren eren asen aron ación ado ando amo abamo ariamo aramo áramo ávamo aríamo eríamo emo aremo ássemo ásemo armo ato ar \
                ificar or dor ará",
            ),
            (
                3,
                "aca ada ida uda ída icia ncia iria ela dela ona oa ira eira ora ura osa ista eza iza nza dade ume ire ise isse nte axe eei \
                iei oei irei uei il iren in iron ón ción>t ición azón aco ido indo udo ído ego ario íramo iríamo iremo íssemo imo omo irmo \
                eiro oso ivo dizo ão exar iñar ir tor iu ou ez irá",
            ),
            (4, "iste al esco isco"),
        ],
        &[
            ("ada", "-allada"),
            ("ida", "medida"),
            ("ia", "praia"),
            ("ela", "novela"),
            ("ona", "neurona"),
            ("osa", "preciosa"),
            ("ista", "ciclista"),
            ("eza", "vileza beleza"),
            ("ede", "-rede"),
            ("ume", "queixume costume"),
            ("nte", "elefante experimente restaurante oriente"),
            ("axe", "-raxe -daxe"),
            ("al", "animal persoal"),
            ("il", "barril fusil atril difícil fácil abril civil candil"),
            ("ón", "bombón"),
            ("ición", "-posición"),
            ("ado", "-grado"),
            ("udo", "estudo"),
            ("ario", "salario"),
            ("imo", "-nimo -ximo"),
            ("eiro", "canteiro camareiro"),
            ("oso", "precioso"),
            ("ivo", "positivo dispositivo"),
            ("ar", "-azar"),
            ("or", "mellor favor"),
        ],
    )
});

/// The final vowel of Galician words.
static GALICIAN_VOWEL: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[(2, "gue>g que>c"), (3, "a e i o á ã é ê ó ô")],
        &[
            (
                "que",
                "-loque -toque -raque -roque -duque -sique -dique -cique -nique ranque",
            ),
            ("o", "libro barro cabo"),
        ],
    )
});

/// Portuguese plurals.
static PORTUGUESE_PLURAL: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[
            (1, "ães>ão ais>al ns>m"),
            (2, "s is>il eis>el éis>el óis>ol"),
            (3, "les>l res>r ões>ão"),
        ],
        &[
            (
                "s",
                "mais mas menos após país através atrás ambos ambas férias gás aliás pires lápis cais depois",
            ),
            ("res", "árvores pires"),
            ("ães", "mães"),
            ("is", "pois dois depois lápis leis cais mais"),
            ("ais", "cais mais"),
            ("eis", "leis"),
        ],
    )
});

/// Converts Portuguese feminine forms to masculine ones.
static PORTUGUESE_FEMININE: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[
            (2, "ada>ado ã>ão"),
            (
                3,
                "íaca>íaco ica>ico ida>ido ída>ído inha>inho ima>imo ona>ão eira>eiro ora>or osa>oso iva>ivo",
            ),
            (4, "na>no"),
        ],
        &[
            ("ida", "dúvida"),
            ("ima", "vítima"),
            ("ona", "carona maratona abandona"),
            ("eira", "besteira fronteira bandeira barreira cadeira"),
            ("ã", "amanhã"),
        ],
    )
});

/// Portuguese augmentatives and diminutives.
static PORTUGUESE_SIZE: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[
            (1, "zão"),
            (2, "zinho"),
            (3, "arra inho adinho íssimo ão"),
            (4, "aça uinho quinho>c érrimo adíssimo idão aço"),
            (5, "díssimo abilíssimo"),
        ],
        &[
            ("inho", "caminho"),
            (
                "ão",
                "coração milhão bilhão nação canção capitão campeão cristão portão limão patrão fogão estação",
            ),
        ],
    )
});

/// Endings of Portuguese nouns and verbs.
static PORTUGUESE_ENDINGS: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[
            (
                2,
                "aria ara ava arde irde are asse ante aste ai arei árei ávei ável bil>vel am ariam aram avam em arem assem ado ando amo \
                áramo ávamo aríamo eríamo emo aremo ássemo êssemo armo ar er or ará",
            ),
            (
                3,
                "ia ência eria iria era ira eza erde ere ire esse isse este ei erei irei êrei uei íei ial inal ual ível iam eriam iriam \
                eram iram íram agem erem irem essem issem guem>g íaco tico ido endo indo ído ário atório êramo íramo íamo iríamo eremo \
                iremo íssemo imo omo ermo irmo ismo eiro queiro>c oso uoso amento imento ir ador edor tor eu iu ou erá irá aç iç",
            ),
            (
                4,
                "ância oria ura esa ista iava ice idade ente iste al ional ural ico ástico esco alizado tizado alismo ano adeiro iamento \
                ivo tivo ativo ear idor sor ez",
            ),
            (
                5,
                "alista ionista cionista abilidade ividade ense encial vel izado rio ionar itar izar tizar eou izaç alizaç tizaç",
            ),
        ],
        &[
            ("ia", "polícia praia cheia ásia categoria -acia -mania"),
            ("ira", "fronteira"),
            ("esa", "princesa"),
            ("idade", "autoridade comunidade"),
            ("ante", "gigante elefante restaurante adiante instante"),
            ("ente", "permanente aparente"),
            (
                "al",
                "animal pessoal afinal fiscal liberal formal postal estatal virtual visual",
            ),
            ("ual", "virtual visual"),
            ("vel", "possível impossível"),
            ("ível", "possível impossível"),
            ("em", "alem virgem"),
            ("agem", "coragem vantagem"),
            (
                "ico",
                "público político crítico prático artístico doméstico",
            ),
            ("tico", "político crítico prático artístico doméstico"),
            ("ado", "-grado"),
            ("izado", "organizado"),
            ("ido", "marido rápido duvido tímido"),
            ("rio", "voluntário aniversário ministério mistério"),
            (
                "ário",
                "salário voluntário aniversário armário milionário intermediário",
            ),
            ("imo", "próximo máximo mínimo íntimo -nimo"),
            ("eiro", "pioneiro mosteiro"),
            ("oso", "precioso"),
            ("amento", "departamento"),
            ("ativo", "relativo"),
            ("ar", "azar nuclear patamar"),
            ("izar", "organizar"),
            (
                "or",
                "melhor favor redor rigor tumor autor motor pastor -terior",
            ),
            ("tor", "motor autor pastor leitor eleitor produtor editor"),
            ("aç", "relaç equaç"),
            ("izaç", "organizaç"),
            ("iç", "eleiç"),
        ],
    )
});

/// The final vowel of Portuguese words that had no other suffix.
static PORTUGUESE_VOWEL: LazyLock<Step> = LazyLock::new(|| {
    Step::new(
        &[(2, "gue>g"), (3, "a e i o á ê")],
        &[("o", "-ão"), ("ê", "bebê")],
    )
});

#[cfg(test)]
mod tests {
    use super::super::steps::assert_stems;
    use super::*;

    #[test]
    fn galician_words_become_their_stems() {
        assert_stems(
            galician,
            "bozamos boz, cantabades cant, casa cas, casas cas, mulheraça mulh, muller mull, mulheres mull, camiño camiñ, \
             camiñito camiñ, bonitísimas bonit, cidade cid, felicidade felic, rapidamente rap, canción cant, \
             cancións cant, nacional nacion, traballador traball, traballadoras traballad, homem hom, viagem viax, \
             coração coraç, irmao irm, banqueiras banqu, bloqueara bloqu, libro libro",
        );
    }

    #[test]
    fn galician_plurals_become_singular() {
        assert_stems(
            minimal_galician,
            "bons bon, xamós xamón, normais normal, papéis papel, caracois caracol, cadrís cadril, males mal, mares mare, \
             luces luz, gases gas, casas casa, país país, mércores mércore, venres venre",
        );
    }

    #[test]
    fn portuguese_words_become_their_stems() {
        assert_stems(
            portuguese_rslp,
            "importante import, população popul, meninas menin, cantávamos cant, cantaria cant, professora profes, \
             bonitinha bonit, branquinhas branc, felicidade felic, rapidamente rap, organizações organiz, \
             federação feder, coração coracao, amigão amig, cristã cristao, francesa franc, político politic, \
             possível possivel, brasileiros brasil, trabalho trabalh, avó avo",
        );
    }

    #[test]
    fn portuguese_plurals_become_singular() {
        assert_stems(
            minimal_portuguese,
            "bons bom, balões balão, capitães capitão, normais normal, papéis papel, lençóis lençol, barris barril, \
             males male, mares mare, casas casa, lápis lápis, mães mãe, depois depois",
        );
    }
}
