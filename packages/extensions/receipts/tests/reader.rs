//! Tests the parser on synthetic receipts, with `|` separating rows.

use althing_sdk::extension::ops::{OcrPage, OcrSource};
use proptest::{prelude::*, test_runner::RngSeed};
use receipts::{Attachment, Order, Scan, Settings, read};
use serde_json::{Value, json};

fn read_with(text: &str, settings: &Settings) -> Value {
    json!(read(&Scan { text: text.replace('|', "\n"), ..Scan::default() }, settings))
}

fn receipt(text: &str) -> Value {
    read_with(text, &Settings::default())
}

/// Parses `text` as if it came from OCR of an image.
fn seen(text: &str) -> Value {
    let pages = vec![OcrPage { source: OcrSource::Pixels, ..OcrPage::default() }];
    let scan = Scan { text: text.replace('|', "\n"), pages, ..Scan::default() };
    json!(read(&scan, &Settings::default()))
}

/// Formats the values of `fields`, marking those that need review with `?`.
fn values(receipt: &Value, fields: &str) -> String {
    let value = |field| {
        let mut doubts = receipt["needs_review"].as_array().into_iter().flatten();
        let mark = if doubts.any(|doubt| doubt["field"] == field) { "?" } else { "" };
        format!("{}{mark}", receipt[field]["value"].as_str().unwrap_or("-"))
    };
    fields.split(' ').map(value).collect::<Vec<_>>().join(" ")
}

#[track_caller]
fn check(fields: &str, cases: &[(&str, &str)]) {
    let read = cases.iter().map(|(text, wanted)| (text, wanted, values(&receipt(text), fields)));
    let wrong: Vec<_> = read.filter(|(_, wanted, read)| read != *wanted).collect();
    assert!(wrong.is_empty(), "text, wanted, read: {wrong:#?}");
}

const GROCER: &str = "Frischmarkt Ost GmbH|Ahornstraße 3|EUR|Vollmilch  1,19 B|Bananen  1,53 B|\
    0,768 kg x 1,99 EUR/kg|Wasser  2,94 A|6 Stk x 0,49|Pfand  1,50 A|Leergut  -0,75 A|\
    SUMME  EUR  6,41|Geg. BAR  EUR  10,00|Rückgeld BAR  EUR  3,59|Steuer %  Netto  Steuer  Brutto|\
    A= 19,0%  3,10  0,59  3,69|B= 7,0%  2,54  0,18  2,72|Gesamtbetrag  5,64  0,77  6,41|\
    03.04.2025  17:42  Bon-Nr.:4711|Mo-Sa 7.00 - 22.00 Uhr";

#[test]
fn each_field_has_its_source_line() {
    let receipt = receipt(GROCER);
    assert_eq!(
        values(&receipt, "merchant date time total tax currency category"),
        "Frischmarkt Ost GmbH 2025-04-03 17:42 6.41 0.77 EUR groceries"
    );
    assert_eq!(receipt["total"]["source"], json!({"line": 11, "text": "SUMME  EUR  6,41"}));
    let source = json!({"line": 10, "text": "Leergut  -0,75 A"});
    assert_eq!(
        receipt["items"][4],
        json!({"name": "Leergut", "amount": "-0.75", "source": source})
    );
}

#[test]
fn amounts_are_read_in_every_format() {
    check(
        "total currency",
        &[
            ("Summe 1.234,56 €", "1234.56 EUR"),
            ("Total £1,234.56", "1234.56 GBP"),
            ("Total 1\u{202f}234,56 EUR", "1234.56 EUR"),
            ("Total CHF 1’234.50", "1234.50 CHF"),
            ("Mumbai|Total Rs. 1,23,456.00", "123456.00 INR"),
            ("Delhi|Grand Total  Rs 1840", "1840.00 INR"),
            ("Total Rs. 815/-", "815.00 INR?"),
            ("Lahore|Total Rs. 815/-", "815.00 PKR"),
            ("Total Fr. 31.50", "31.50 CHF"),
            ("Cap 31.50|Total 31.50|Mo-Fr 8.00", "31.50 -?"),
            ("Summe 12,- €", "12.00 EUR"),
            ("Total 12€50", "12.50 EUR"),
            ("Summe EUR 0,00", "0.00 EUR"),
            ("Summe -3,25 €", "-3.25 EUR"),
            ("Total KWD 1.234", "1.234 KWD"),
            ("Tokyo|合計 ¥1,200", "1200.00 JPY"),
            ("Toronto|T0TAL $9. 50", "9.50 CAD"),
            ("Total $9.50", "9.50 USD?"),
            ("Berlin|Summe 9,50", "9.50 EUR?"),
            ("Total 9.50", "9.50 -?"),
        ],
    );
}

#[test]
fn unrelated_amounts_are_not_mistaken_for_the_total() {
    check(
        "total tax",
        &[
            ("Tea 9.00|Subtotal 9.00|Tax 0.72|Total 9.72|Cash 20.00|Change 10.28", "9.72 0.72"),
            ("Total 9.72|Rounding -0.02|Total 9.70|Cash 10.00|Change 0.30", "9.70 -"),
            ("Total 9.72|Rounding -0.02|Cash 10.00|Change 0.30", "9.72 -"),
            ("Total 9.00|Paid 50.00|Balance 41.00", "9.00 -"),
            ("Gift card 9.00|Soap 2.00|Jam 1.50|Total 12.50", "12.50 -"),
            ("Total 10.00|VAT 20% 2.00|Total 12.00", "12.00 2.00"),
            ("Soup 40.00|Total 40.00|Tip 6.00|Total 46.00|Visa 46.00", "46.00 -"),
            ("Pan 11,00|TOTAL (IVA incluido) 11,00|IVA 10% 1,00", "11.00 1.00"),
            ("Brot 5,35|Summe 5,35|inkl. 7% MwSt 0,35|Sie haben gespart 9,00", "5.35 0.35"),
            ("Buch 9,00|Gutschein -9,00|Summe 0,00", "0.00 -"),
            ("Buch 9,00|Zwischensumme 9,00|Rabatt -9,00|Summe 0,00|Bar 0,00", "0.00 -"),
            ("Total HT  TVA  Total TTC|100,00  20,00  120,00", "120.00 20.00"),
            ("Totaal € 60,50|Betaald € 60,50|Te betalen € 0,00", "60.50 -"),
            ("TOTALE COMPLESSIVO 7,70|di cui IVA 0,70|Contante 10,00|Resto 2,30", "7.70 0.70"),
            ("Chleb 6,15|SUMA PTU 1,15|SUMA PLN 6,15", "6.15 1.15"),
            ("Sub total 100.00|CGST 9% 9.00|SGST 9% 9.00|Total 118.00", "118.00 18.00"),
            ("Total Care Paste 3.00|Soap 2.00|Total 5.00|Card 5.00", "5.00 -"),
            ("Pizza Base 3.00|Soap 2.00|Jam 1.50|Total 6.50", "6.50 -"),
            ("Summe netto 100,00|zzgl. 19% USt 19,00|Rechnungsbetrag 119,00", "119.00 19.00"),
        ],
    );
}

#[test]
fn total_covers_only_the_current_purchase() {
    check(
        "total",
        &[
            ("Total of last bill 80.00|Payment -80.00|Gas 61.00|New charges 61.00", "61.00"),
            ("Total 30.00|Gift card -12.00|To pay 18.00|Cash 20.00|Change 2.00", "30.00"),
            ("Sofa 900,00|Summe 900,00|Anzahlung 300,00|Zu zahlen 600,00", "900.00"),
            ("Bezahlt 14.02.25 18.30|Garderobe 2,00", "2.00?"),
            ("Rinse Total 500ml 4.00|Comb 1.00|T O T A L 5.00", "5.00"),
        ],
    );
}

#[test]
fn a_tip_counts_if_it_was_paid() {
    check(
        "total",
        &[
            ("Stew 30.00|Total 30.00|Tip 5.00|Visa 35.00", "35.00"),
            ("Stew 30.00|Total 30.00|Tip 5.00", "30.00?"),
            ("Total 30.00|Tip guide|10% 3.00 Total 33.00|15% 4.50 Total 34.50", "30.00"),
        ],
    );
}

#[test]
fn unsigned_refund_must_be_confirmed_by_both_title_and_text() {
    check(
        "total",
        &[
            ("Rechnungskorrektur|Summe 8,00|Wir erstatten Ihnen die Summe", "-8.00"),
            ("Rechnungskorrektur|Summe 8,00", "-8.00?"),
            ("Total 8.00|Refunded to your card", "8.00?"),
        ],
    );
}

#[test]
fn taxes_are_read_from_tables_and_summed() {
    check(
        "total tax",
        &[
            ("CGST 6.00|SGST 6.00|Total 112.00", "112.00 12.00"),
            ("CGST 6.00|SGST 6.00|GST 12.00|Total 112.00", "112.00 12.00"),
            ("VAT 6.00|Total 112.00|VAT 6.00", "112.00 6.00"),
            ("3/14/25 Tax 8.00|3/15/25 Tax 8.00|Total 176.00", "176.00 16.00"),
            ("Total 560.00|Code  Taxable  Tax|Total  500.00  60.00", "560.00 60.00"),
            ("Total 54.05|MWST%  Total  MWST|8.10  54.05  4.05", "54.05 4.05"),
            ("Net  VAT  Gross|Total  50.00  10.00  60.00", "60.00 10.00"),
        ],
    );
}

#[test]
fn other_dates_are_not_the_purchase_date() {
    check(
        "date",
        &[
            (
                "Arrival 3/14/25|Departure 3/16/25|Date  Charges|3/14/25  9.00|3/16/25  Visa 9.00",
                "2025-03-16",
            ),
            ("Zur Rechnung 7 vom 14.03.25|Datum 16.03.25|Summe 9,00", "2025-03-16"),
            ("16.03.25|Zeitraum 01.02.25 - 28.02.25|Summe 9,00", "2025-03-16"),
        ],
    );
}

#[test]
fn uncertain_merchant_needs_review() {
    check(
        "merchant",
        &[
            ("Verkauft von Lampenwerk GmbH|Summe 9,00", "Lampenwerk GmbH"),
            ("xq|Mill|Total 9.00", "Mill?"),
            ("PAPER CORNER|1 Elm St|Tel 123|Invoice|No 7|Quill Ltd|Total 9.00", "Quill Ltd?"),
        ],
    );
}

#[test]
fn position_alone_does_not_confirm_a_merchant() {
    check(
        "merchant",
        &[
            ("DINE IN|Copper Kettle|7 Quay Road|Total 9.00", "Copper Kettle?"),
            ("Fresh Every Morning|Total 9.00|Thank you for visiting|Heron Pantry", "Heron Pantry"),
            ("Your Friendly Market|9 Dock Road|Total 9.00", "Your Friendly Market?"),
            ("HPx|9 Dock Road|Total 9.00", "HPx?"),
            ("HPx|Heron Pantry|Total 9.00|www.heronpantry.example", "Heron Pantry"),
            ("Heron Pantry|Total 9.00|Heron Pantry wishes a good day", "Heron Pantry"),
            ("Copper Kettle|Italian Restaurant|Total 9.00", "Italian Restaurant?"),
            ("Copper Kettle|Market Street|Total 9.00", "Copper Kettle?"),
            ("Copper Kettle|Bistro & Cafe|Total 9.00", "Copper Kettle"),
            ("Hotel|Zum Reiher|Summe 9,00", "Hotel Zum Reiher"),
            ("Heron #1234|RENO NV 89501|Total 9.00|tellheron.com", "Heron"),
            ("Heron|Total 9.00|KEEP THIS AS PROOF|THANKS FOR SHOPPING WITH US TODAY", "Heron?"),
            ("HPx|Total 9.00|www.heronpantry.example", "heronpantry?"),
            ("HPx|Total 9.00|till@gmail.com", "HPx?"),
            ("STADTAPOTHEKE|Inhaber Kern|Summe 9,00", "STADTAPOTHEKE"),
            ("Кассовый чек|ООО Цапля|Итого 9,00", "ООО Цапля"),
            ("Stadtverkehr|Zone AB|Summe 9,00", "Zone AB?"),
            ("Heron Hardware|Leeds LS1 4AB|Total 9.00", "Heron Hardware"),
            ("Galeb d.o.o.|Ukupno 9,00", "Galeb d.o.o."),
            ("柳树茶业有限公司|总计 9.00", "柳树茶业有限公司"),
        ],
    );
}

#[test]
fn international_labels_and_currencies_are_recognised() {
    check(
        "total currency",
        &[
            ("Kava 14,00|Sok 22,00|Ukupno 36,00 kn|Gotovina 50,00 kn|Povrat 14,00 kn", "36.00 HRK"),
            ("Ukupno 36,00 kn|Ukupno 4,78 EUR", "36.00 HRK"),
            ("Ukupno 36,00 kn / 4,78 EUR", "36.00 HRK"),
            ("Total 4,78 EUR / 9,35 лв", "4.78 EUR"),
            ("東京|領収書|小計 1,200|合計 1,200|お預り 2,000|お釣り 800", "1200.00 JPY"),
            ("Suma 12,00 LTL", "12.00 LTL"),
            ("Tel +48 22 000 00 00|Razem 9,50", "9.50 PLN"),
            ("Leith EH6 7AA|Total 9.50", "9.50 GBP"),
            ("Halifax B3H 1A1|Total $9.50", "9.50 CAD"),
            ("Fahrpreis 2,80 €", "2.80 EUR"),
            ("绿茶 28.00|包子 18.00|总计 RMB 46.00|现金 RMB 100.00|找零 RMB 54.00", "46.00 CNY"),
            ("領収書|合計￥１，２００|お預り￥２，０００|お釣り￥８００", "1200.00 JPY"),
            ("Fizetendő 1 250 Ft|Készpénz 2 000 Ft|Visszajáró 750 Ft", "1250.00 HUF"),
            ("ΣΥΝΟΛΟ 7,40 €|ΜΕΤΡΗΤΑ 10,00|ΡΕΣΤΑ 2,60", "7.40 EUR"),
            ("СУМА 85,00 грн|ГОТІВКА 100,00|РЕШТА 15,00", "85.00 UAH"),
            ("TOPLAM 85,00 TL|NAKİT 100,00|PARA ÜSTÜ 15,00", "85.00 TRY"),
            ("Total ₪12.00", "12.00 ILS"),
            ("Total PEN 12.00", "12.00 PEN"),
            ("PEN 12.00|Total 12.00", "12.00 -?"),
            ("Ahornstraße 3|10115 Berlin|Summe 9,50", "9.50 EUR"),
            ("Zagreb|OIB 1|Ukupno 9,50", "9.50 EUR?"),
        ],
    );
}

#[test]
fn currency_of_an_unrelated_amount_is_inconclusive() {
    check(
        "total currency",
        &[
            ("Lipova 8, Praha|Polevka 80,00|Gulas 220,00|Celkem 300,00|EUR  12,50", "300.00 CZK?"),
            ("Praha|Celkem 300,00 (12,50 EUR)", "300.00? CZK?"),
            ("Praha|Celkem 300,00|Celkem EUR 12,50", "300.00? CZK?"),
            ("Praha|Prijimame EUR|Celkem 300,00", "300.00 EUR?"),
            ("Berlin|Invoiced in GBP|Tax is booked in EUR|Total 9.00", "9.00 GBP?"),
            ("Zagreb|Ukupno 36,00|4,78 EUR", "36.00 HRK?"),
            ("Celkem 300,00|EUR 12,50", "300.00 EUR?"),
            ("Celkem 300,00|Kartou 300,00 Kč|EUR 12,50|Kurz EUR 24,00", "300.00 CZK"),
            ("CDMX|Total $200.00|USD 11.00", "200.00 MXN"),
            ("Total PEN 37.00|USD 10.00", "37.00 PEN"),
            // Arithmetic or the address links these currency symbols to the total.
            ("Total 9.00|Cash £20.00|Change £11.00", "9.00 GBP"),
            ("Tea £2.00|Jam £3.00|Pie £4.00|Total 9.00", "9.00 GBP"),
            ("Berlin|Summe 11,90|MwSt 1,90 €", "11.90 EUR"),
        ],
    );
    let settings = Settings { currency: Some("EUR".into()), ..Settings::default() };
    assert_eq!(values(&read_with("Celkem 300,00|EUR 12,50", &settings), "currency"), "EUR?");
}

#[test]
fn city_outweighs_words_shared_by_several_countries() {
    check(
        "currency",
        &[
            ("Str. Teilor 12, Bucuresti|TOTAL 54,00 lei", "RON"),
            ("Str. Teilor 12|Str. Morii 3|Cluj|CIF 123|TOTAL 54,00 lei", "RON"),
            ("Str. Teilor 12, Chisinau|TOTAL 54,00 lei", "MDL"),
            ("12 rue Verte|Montreal|Total 9,50 $", "CAD"),
            ("Seestrasse 3|Luzern|Quittung|Summe 9,50|Vielen Dank", "CHF?"),
            ("Lange Str. 3|Berlin|Summe 9,50", "EUR"),
        ],
    );
}

#[test]
fn an_ocr_total_needs_review_unless_other_amounts_confirm_it() {
    for (text, wanted) in [
        ("Total 12.00", "12.00?"),
        ("Tea 5.00|Cake 7.00|Total 12.00", "12.00"),
        ("Total 12.00|VAT 20% 2.00", "12.00"),
        ("Total 12.00|VAT  Net  Amount|A  10.00  2.00", "12.00"),
        ("Total 13.00|VAT 20% 2.00", "13.00?"),
        ("Tea 5.00|Cake 1.00|Total 12.00|Cash 20.00|Change 8.00", "12.00"),
    ] {
        assert_eq!(values(&seen(text), "total"), wanted, "{text}");
    }
}

#[test]
fn date_and_total_are_read_from_worn_print() {
    for (text, wanted) in [
        ("24.O3.2O25|Summe 1O,50|Karte 10,50", "2025-03-24 10.50"),
        ("24,03,2025|Summe 1,50|Karte 1,50", "2025-03-24? 1.50"),
        ("24.03 2025|Summe 1,50|Karte 1,50", "2025-03-24? 1.50"),
        ("Rechnung 12 03.2025|24.03.25|Summe 1,50|Karte 1,50", "2025-03-24 1.50"),
    ] {
        assert_eq!(values(&seen(text), "date total"), wanted, "{text}");
    }
    check("date", &[("Wine 14.10 2019|Total 14.10", "-?")]);
}

#[test]
fn sums_that_do_not_add_up_need_review() {
    check(
        "total",
        &[
            ("Tea 3.00|Cake 4.00|Total 9.00|Card 9.00", "9.00?"),
            ("Tea 3.00|Cake 4.00|Subtotal 7.00|Tax 0.50|Total 9.50", "9.50?"),
            ("Total 9.00|Cash 20.00|Change 12.00", "9.00?"),
            ("Tea 3.00|Cake 4.00", "4.00?"),
            ("Credit note|Total 9.00", "-9.00?"),
        ],
    );
}

#[test]
fn two_receipts_in_one_picture_need_review() {
    for text in [
        "Tea 3.00|Total 3.00|Cash 3.00|Brot 4,50|Summe 4,50|Bar 5,00|Rückgeld 0,50",
        "Tea 3.00|Total 3.00|Nails 4.50|Total 4.50",
        "Tea  3.00  Brot  4,50|Total  3.00  Summe  4,50",
        "Tea  3.00  Brot  4,50|Total  3.00  Eier  2,00|Cash  3.00  Summe  6,50",
    ] {
        assert!(values(&receipt(text), "total").ends_with('?'), "{text}");
    }
}

#[test]
fn a_picture_without_amounts_is_not_a_receipt() {
    check("file total", &[("", "-? -"), ("Our cat, 3 years old", "-? -")]);
}

#[test]
fn currency_language_and_address_decide_the_order_of_day_and_month() {
    check(
        "date",
        &[
            ("03/04/2025|Total £1.00", "2025-04-03"),
            ("03/04/2025|Total USD 1.00", "2025-03-04"),
            ("03/04/2025|Total 1.00|Merci", "2025-04-03"),
            ("Salem, OR 97301|03/04/25|Total 1.00", "2025-03-04"),
            ("Sydney NSW|03/04/25|Total $1.00", "2025-04-03"),
            ("Date 03/04/2025|Due 03/18/2025|Total 1.00", "2025-03-04"),
            ("03/04/2025|Total $1.00", "2025-03-04?"),
            ("03/04/2025|Summe USD 1.00", "2025-04-03?"),
            ("04/04/2025|Total 1.00", "2025-04-04"),
        ],
    );
}

#[test]
fn the_owners_settings_are_the_last_resort() {
    let open = "Corner Shop|03/04/2025|Total 1.00";
    assert_eq!(receipt(open)["needs_review"][1]["candidates"], json!(["2025-04-03", "2025-03-04"]));
    let settings =
        Settings { date_order: Order::MonthFirst, currency: Some("CAD".into()), asks_model: false };
    assert_eq!(values(&read_with(open, &settings), "date currency"), "2025-03-04 CAD");
    assert_eq!(values(&read_with(GROCER, &settings), "date currency"), "2025-04-03 EUR");
}

#[test]
fn dates_are_read_in_every_format() {
    for text in [
        "2025-03-24T10:15:00",
        "24. März 2025",
        "March 24th, 2025",
        "24-MAR-25",
        "24MAR2025",
        "24 de marzo de 2025",
        "24/03/202510:15",
        "2025年3月24日",
        "25年3月24日",
        "令和7年3月24日",
        "領収書|25/03/24",
        "Stockholm|25-03-24",
        "Date: 20250324",
        "24 Mar 25, 10:15",
        "Due date 30/04/2025|Date 24/03/2025",
        "Tel 01.02.03.04.05|24.03.25",
        "Mar 24 '25",
        "24.03,2025",
        "24.03.'25",
        "24-03-25-18:30",
        "2025. március 24.",
        "2025년 3월 24일",
        "Vervaldatum  Factuurdatum|23-04-2025  24-03-2025",
    ] {
        assert_eq!(values(&receipt(&format!("{text}|Total 1.00")), "date"), "2025-03-24", "{text}");
    }
    check("date", &[("30.02.2025|Total 1.00", "-?"), ("Mayo 2.19|Total 2.19", "-?")]);
}

const INVOICE: &str = include_str!("invoice.xml");

fn with_xml(xml: &str) -> String {
    let attachments = vec![Attachment { name: "factur-x.xml".into(), text: xml.into() }];
    let scan = Scan { text: "Page\nTotal 1.00".into(), attachments, ..Scan::default() };
    values(&json!(read(&scan, &Settings::default())), "file merchant date total tax currency")
}

#[test]
fn embedded_xml_takes_precedence_over_the_pages() {
    assert_eq!(with_xml(INVOICE), "- Holz & Leim 2025-03-04 119.00 19.00 CHF");
    let first_version = INVOICE
        .replace("ExchangedDocument", "HeaderExchangedDocument")
        .replace("HeaderTrade", "SupplyChainTrade");
    assert_eq!(with_xml(&first_version), with_xml(INVOICE));
    assert!(with_xml(&INVOICE.replace(">380<", ">381<")).contains(" -119.00 -19.00 "));
    assert!(with_xml(&INVOICE.replace(">119.00<", ">191.00<")).contains(" 191.00? "));
}

#[test]
fn invalid_xml_falls_back_to_the_page_text() {
    let deep = "<CrossIndustryInvoice>".repeat(100_000);
    for xml in [&INVOICE[..400], &INVOICE.replace("119.00", "119,00"), &deep] {
        assert_eq!(with_xml(xml), "-? -? -? 1.00 - -?");
    }
}

#[test]
fn a_payment_never_beats_the_labelled_total() {
    for payments in [
        "Titre restaurant  9,00|CB SANS CONTACT  12,30|MONTANT|12,30 EUR",
        "Especes  9,00|CB  12,30|MONTANT  12,30 EUR",
        "Especes  9,00|CARTE BANCAIRE|MONTANT  12,30 EUR",
        "Voucher  9,00|Visa  12,30|Total  12,30",
        "Bon  9,00|Visa  12,30|Amount  12,30",
        "Visa  9,00|Betrag  9,00|Maestro  12,30|Betrag  12,30",
        "Gift card  9,00|Cash  20,00|Change  7,70",
        "Cashback  20,00|Visa  41,30|Total  41,30",
    ] {
        check("total", &[(&format!("Vin  21,30|TOTAL  21,30 €|{payments}"), "21.30")]);
    }
    check("total", &[("Total  20.00|Discount  5.00|Visa  15.00|Total  15.00", "15.00?")]);
}

#[test]
fn a_rounding_line_explains_the_change() {
    let paper = "ÖSSZESEN:  7 688 Ft|KÉSZPÉNZ  10 000 Ft|VISSZAJÁRÓ  2 310 Ft|KEREKÍTÉS";
    check(
        "total",
        &[(&format!("{paper}  2 Ft"), "7688.00"), (&format!("{paper}  1 Ft"), "7688.00?")],
    );
}

#[test]
fn a_table_of_taxes_is_read_in_other_languages() {
    for heading in ["Sazba  Základ  DPH  Celkem", "Stopa  Osnovica  PDV  Ukupno"] {
        let text =
            format!("Total  99,40|{heading}|12%  59,38  7,12  66,50|21%  27,19  5,71  32,90");
        check("tax", &[(&text, "12.83")]);
    }
}

#[test]
fn name_above_the_street_is_preferred_to_a_slogan() {
    check(
        "merchant",
        &[
            ("Frisch vom Feld|Kornblume|Hauptstr. 12|Summe 6,28", "Kornblume?"),
            ("Mer för pengarna|Nära Söder|Götgatan 31|Totalt 6,28", "Nära Söder?"),
            ("Zum alten Hirsch|Inh. Eva Roth|Hauptstr. 12|Summe 6,28", "Zum alten Hirsch?"),
        ],
    );
}

#[test]
fn a_file_with_too_many_lines_needs_review() {
    let receipt = receipt(&"Nail 1.00|".repeat(4_001));
    assert_eq!(values(&receipt, "file"), "-?");
    assert_eq!(receipt["items"].as_array().map(Vec::len), Some(500));
}

proptest! {
    #![proptest_config(ProptestConfig { rng_seed: RngSeed::Fixed(1), ..ProptestConfig::default() })]

    #[test]
    fn sources_point_to_a_line_for_any_input(
        text in "(Total|VAT|Cash|Change|Mär|sold by|€|RM|[0-9]{1,4}|[0-9],[0-9]{2}|\
            [-.,:/'%( |]|\\PC){0,80}"
    ) {
        let line = receipt(&text)["total"]["source"]["line"].as_u64().unwrap_or(1);
        prop_assert!((1..=text.split('|').count() as u64).contains(&line));
    }

    #[test]
    fn a_printed_amount_is_read_exactly(
        (thousands, rest, cents) in (1..1000, 0..1000, 0..100),
        [group, point] in prop::sample::select(&[[".", ","], [",", "."], [" ", ","], ["'", "."]]),
    ) {
        let text = format!("Total {thousands}{group}{rest:03}{point}{cents:02}");
        let wanted = format!("{thousands}{rest:03}.{cents:02}");
        prop_assert_eq!(values(&receipt(&text), "total"), wanted);
    }
}
